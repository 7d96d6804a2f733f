// Extracts the facts that nodes of the previous release send, and all releases store, only as sentences. Those sentences
// must not change while they are read here.
//
// The layers below cannot import this file: test/tidy/display-texts.ts lists the texts that they read.

/**
 * The entry of `fencingProblems` which says that the device has reported a running node as off. For nodes below
 * `FEATURES.distrustedDevices`.
 */
export function distrustByText(fencingProblems: readonly string[], device: string): string | undefined {
  return fencingProblems.find((text) => text.startsWith(`${device} reported `) && text.includes(" as off, but "));
}

/** Whether one of `alertProblems` is due to this problem of a plugin. For nodes below `FEATURES.failingSinks`. */
export function isQuotedByText(alertProblems: readonly string[], problem = ""): boolean {
  return problem !== "" && alertProblems.some((text) => text.includes(problem));
}

/** The stored history has a change's `--reason` only in its text: `REASON (SUMMARY.)`, or else the summary alone. */
export function operatorReason(why: string): string | undefined {
  return /^(.+) \((?:[^()]|\([^()]*\))*\.\)$/s.exec(why)?.[1];
}
