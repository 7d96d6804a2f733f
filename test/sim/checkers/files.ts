// Checks that node list and key changes are complete: every member's file matches the roster, and all have the same
// key.

import { isSameList } from "../../../runtime/model/node-list.ts";
import { isModeChanging } from "../../../runtime/model/records/quorum.ts";
import { pendingRosterChanges, rosterOf } from "../../../runtime/model/records/roster.ts";
import type { Facts } from "../observations.ts";

/** Says what is missing; undefined when nothing is. */
export function filesMissing({ members }: Facts): string | undefined {
  const [first] = members;
  const cib = first?.life?.cib;
  const roster = cib && rosterOf(cib);
  if (cib === undefined || roster === undefined) return undefined;
  const [pending] = pendingRosterChanges(cib);
  if (pending !== undefined) return pending;
  if (isModeChanging(cib)) return "the quorum mode is changing";
  for (const { name, settings } of members) {
    if (!isSameList(settings?.file ?? [], roster.nodes)) return `the file of ${name} has another list than the roster`;
    if (settings?.key !== first?.settings?.key) return `${name} has another key`;
    if (settings?.otherKey !== undefined) return `${name} still has a second key`;
  }
  return undefined;
}
