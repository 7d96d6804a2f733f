// Decides from the evidence whether a process is a copy of a daemon. docs/plugins/daemon-agents.md has the same table.

import type { DaemonCopy } from "../../../../sdk/mod.ts";

export interface Evidence {
  /** `similar`: it has the declared script or arguments, but the rest is unproven. `unknown`: it cannot be ruled out. */
  readonly program: "same" | "similar" | "unknown" | "other";
  readonly hasArguments: boolean;
  /**
   * Of `env`, `directory` and `user`. `partial`: it runs as root or in another directory, as after a start by hand.
   * `unset`: it lacks a variable. `other`: another value or user.
   */
  readonly settings: "same" | "partial" | "unset" | "other";
  /** Whether it names a declared path or works in it, or has another file in its place. */
  readonly files: "same" | "other" | "unknown" | "undeclared";
  /**
   * `wider`: a wildcard, which may be meant for other addresses. `narrower`: the declared one is a wildcard. `other`: it
   * listens only elsewhere.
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

/** Undefined if it is something else. */
export function matchOf(evidence: Evidence): Exclude<DaemonCopy["match"], "address"> | undefined {
  const { program, hasArguments, settings, files, address, usesData } = evidence;
  if (program === "other" || files === "other") return undefined;

  const listens = address === "same" || address === "wider";
  const overlaps = listens || address === "narrower";
  const hasCommand = program === "same" && hasArguments && settings !== "other";
  const isIdentical = hasCommand && settings === "same";
  const usesFiles = files === "same" || usesData;
  if (hasCommand && address === "same") return "command";
  if (isIdentical && overlaps) return "command";

  // Without the address, an equal command may take its data from its user or from an undeclared variable.
  const { sharesOnlyDirectory, hasDeclaredData, isSetApart } = evidence;
  const hasOwnFiles = usesData || (files === "same" && !(sharesOnlyDirectory && isSetApart));
  if (isIdentical && address === "undeclared" && !hasDeclaredData && !isSetApart) return "command";
  if (hasCommand && settings !== "unset" && hasOwnFiles && address !== "other") return "command";

  // Another command needs the address: a second instance, a backup or a check may use the same files.
  if (listens && (program === "unknown" ? usesData : usesFiles)) return "program";
  if (program === "same" && address === "same" && files === "undeclared" && settings !== "other") return "program";

  const sharesData = usesData && program !== "unknown" && address !== "other";
  const sharesFiles = program === "same" && hasArguments && files === "same" && address === "undeclared";
  return overlaps || isIdentical || sharesData || sharesFiles ? "possible" : undefined;
}
