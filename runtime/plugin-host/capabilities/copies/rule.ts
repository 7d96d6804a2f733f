// Decides from the evidence whether a process is a copy of a daemon, that is, whether it runs the same service.
// docs/reference/daemon-copies.md has the same rules as a table.

import type { DaemonCopy } from "../../../../sdk/mod.ts";

/** How a process compares with the declaration of a daemon. evidence.ts collects it. */
export interface Evidence {
  /**
   * Whether the process runs the declared program. `similar`: it has the declared script or arguments, but the rest is
   * unproven. `unknown`: it cannot be ruled out.
   */
  readonly program: "same" | "similar" | "unknown" | "other";
  /** Whether it has exactly the declared arguments. */
  readonly hasArguments: boolean;
  /**
   * How its `env`, `directory` and `user` compare. `partial`: it runs as root or in another directory, as after a start
   * by hand. `unset`: it lacks a declared variable. `other`: it has another value or user.
   */
  readonly settings: "same" | "partial" | "unset" | "other";
  /** `same`: it names a declared path, or works in one. `other`: it has another file in the place of a declared one. */
  readonly files: "same" | "other" | "unknown" | "undeclared";
  /**
   * Where it listens. `wider`: on a wildcard, which may be meant for other addresses. `narrower`: on one address, where
   * a wildcard is declared. `other`: only elsewhere. `absent`: not at a declared address.
   */
  readonly address: "same" | "wider" | "narrower" | "other" | "absent" | "undeclared";
  /** It has a file of the data open for writing, or works in a declared path and hides its arguments. */
  readonly usesData: boolean;
  /** Whether `files` is `same` only because it works in a declared path. */
  readonly sharesOnlyDirectory: boolean;
  readonly hasDeclaredData: boolean;
  /** It runs as an undeclared user, or in a unit that is not named after the program, as another instance would. */
  readonly isSetApart: boolean;
}

/**
 * How strongly the evidence says that the process is a copy. Undefined if it is something else.
 *
 * - `command`: it runs the declared command. This is a proof.
 * - `program`: it runs another command, but its address and files show the same service. This is a proof too.
 * - `possible`: it is neither proven nor ruled out.
 *
 * The cluster stops a proven copy, so a wrong proof would stop somebody else's service. A possible copy is never
 * signalled, but a start on its node is refused, so that the service does not run twice. In doubt, the result is
 * therefore `possible`.
 */
export function matchOf(evidence: Evidence): Exclude<DaemonCopy["match"], "address"> | undefined {
  const { program, hasArguments, settings, files, address, usesData } = evidence;
  if (program === "other" || files === "other") return undefined;

  const listens = address === "same" || address === "wider";
  const overlaps = listens || address === "narrower";
  const hasCommand = program === "same" && hasArguments && settings !== "other";
  const isIdentical = hasCommand && settings === "same";
  const usesFiles = files === "same" || usesData;
  // The declared command, at the declared address.
  if (hasCommand && address === "same") return "command";
  // The declared command with all its settings, at an address that overlaps the declared one through a wildcard.
  if (isIdentical && overlaps) return "command";

  // Without the address, the declared command is no proof by itself: another instance may have the same command, and
  // take its data from its user or from an undeclared variable. It counts if nothing was declared that could tell
  // instances apart, or if the process uses the declared files and listens at no other address.
  const { sharesOnlyDirectory, hasDeclaredData, isSetApart } = evidence;
  const usesDeclaredFiles = usesData || (files === "same" && !(sharesOnlyDirectory && isSetApart));
  if (isIdentical && address === "undeclared" && !hasDeclaredData && !isSetApart) return "command";
  if (hasCommand && settings !== "unset" && usesDeclaredFiles && address !== "other") return "command";

  // Another command needs the address, because a second instance, a backup or a check may use the same files. It must
  // also use the declared files, unless it is the same program and none are declared.
  if (listens && (program === "unknown" ? usesData : usesFiles)) return "program";
  if (program === "same" && address === "same" && files === "undeclared" && settings !== "other") return "program";

  // Nothing is proven. The process stays suspect if it shares the address, the whole command, the data or the files.
  const sharesData = usesData && program !== "unknown" && address !== "other";
  const sharesFiles = program === "same" && hasArguments && files === "same" && address === "undeclared";
  return overlaps || isIdentical || sharesData || sharesFiles ? "possible" : undefined;
}
