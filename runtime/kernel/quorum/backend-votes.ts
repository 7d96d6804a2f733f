// The vote counts that the members' cluster engines report (Corosync: votequorum), and the modes that they allow.

import type { BackendVotes } from "../membership/view.ts";

/** Combines the members' reports into one: the stricter value wins. Undefined if any member reports nothing. */
export function combineVotes(reports: readonly (BackendVotes | undefined)[]): BackendVotes | undefined {
  const [first, ...others] = reports;
  if (first === undefined) return undefined;
  let { expected, twoNode, device } = first;
  for (const report of others) {
    if (report === undefined) return undefined;
    expected = Math.max(expected, report.expected);
    twoNode &&= report.twoNode;
    if (report.device !== undefined) device = Math.min(device ?? 0, report.device);
    else if (device !== undefined) device = 0;
  }
  return { expected, twoNode, ...(device === undefined ? {} : { device }) };
}

export function sameVotes(a: BackendVotes | undefined, b: BackendVotes | undefined): boolean {
  return a?.expected === b?.expected && a?.twoNode === b?.twoNode && a?.device === b?.device;
}

/**
 * True if the engine would deny quorum to this many votes. It may be wrong for an engine with a tie breaker, because
 * engines do not report one.
 */
export function lacksEngineQuorum(engine: BackendVotes | undefined, votes: number): boolean {
  return engine !== undefined && !engine.twoNode && (votes + (engine.device ?? 0)) * 2 <= engine.expected;
}

/** Returns advice for the operator if the engine would deny quorum to a half that this mode lets continue. */
export function engineRemedy(mode: string, engine: BackendVotes | undefined): string | undefined {
  if (engine === undefined || engine.twoNode || engine.device !== undefined || engine.expected % 2 === 1)
    return undefined;
  if (engine.expected === 2 && (mode === "fence" || mode === "arbiter"))
    return 'Set "two_node: 1" in corosync.conf, and reload it.';
  return mode === "arbiter" ? "Use its quorum device instead of an arbiter." : undefined;
}
