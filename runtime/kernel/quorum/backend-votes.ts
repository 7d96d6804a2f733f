// Combines what the cluster engines of a view's members report of votes (Corosync: votequorum). effective.ts counts with the result.

import type { BackendVotes } from "../membership/view.ts";

/** What the members' engines say together; undefined where one of them says nothing. Where they differ, what is asked more of counts. */
export function votesTogether(words: readonly (BackendVotes | undefined)[]): BackendVotes | undefined {
  const [first, ...others] = words;
  if (first === undefined) return undefined;
  let { expected, twoNode, device } = first;
  for (const word of others) {
    if (word === undefined) return undefined;
    expected = Math.max(expected, word.expected);
    twoNode &&= word.twoNode;
    if (word.device !== undefined) device = Math.min(device ?? 0, word.device);
    else if (device !== undefined) device = 0;
  }
  return { expected, twoNode, ...(device === undefined ? {} : { device }) };
}

export function sameVotes(a: BackendVotes | undefined, b: BackendVotes | undefined): boolean {
  return a?.expected === b?.expected && a?.twoNode === b?.twoNode && a?.device === b?.device;
}
