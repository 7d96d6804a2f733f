// Decides from the evidence whether a process is a copy of a daemon. docs/daemon-agents.md has the same table.

import type { DaemonCopy } from "../../../../sdk/mod.ts";

export interface Evidence {
  /** `similar`: it has the declared script or arguments, but the rest is unproven. `unknown`: it cannot be ruled out. */
  readonly program: "same" | "similar" | "unknown" | "other";
  readonly hasArguments: boolean;
  /** Of `env`, `directory` and `user`. `other`: another value or user. `partial`: as when root starts it by hand. */
  readonly settings: "same" | "partial" | "other";
  /** Whether it names a declared path or works in it, or has another file in its place. */
  readonly files: "same" | "other" | "unknown" | "undeclared";
  /** `wider`: a wildcard, which may be meant for other addresses. `narrower`: the declared one is a wildcard. */
  readonly address: "same" | "wider" | "narrower" | "absent" | "undeclared";
  /** It has a file of the data open for writing, or works in a declared path and hides its arguments. */
  readonly usesData: boolean;
}

/** Undefined if it is something else. */
export function matchOf(evidence: Evidence): Exclude<DaemonCopy["match"], "address"> | undefined {
  const { program, hasArguments, settings, files, address, usesData } = evidence;
  if (program === "other" || files === "other") return undefined;

  const listens = address === "same" || address === "wider";
  const hasCommand = program === "same" && hasArguments && settings !== "other";
  if (hasCommand && settings === "same" && (address !== "absent" || files === "same")) return "command";
  if (hasCommand && (address === "same" || (address === "undeclared" && files === "same"))) return "command";

  if (listens && files === "same") return "program";
  if (usesData && (listens || program !== "unknown")) return "program";
  if (program === "same" && address === "same" && files === "undeclared" && settings !== "other") return "program";

  // With the command but without the address, it may still be starting.
  const isStarting = hasCommand && settings === "same";
  const sharesFiles = program === "same" && hasArguments && files === "same" && address === "undeclared";
  return listens || address === "narrower" || isStarting || sharesFiles ? "possible" : undefined;
}
