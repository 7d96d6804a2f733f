// Combines the vote counts reported by the members' cluster engines (Corosync: votequorum), for effective.ts.

import type { BackendVotes } from "../membership/view.ts";

/** Undefined if any member reports nothing. Where reports differ, the stricter value wins. */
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
