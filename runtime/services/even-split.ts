// Finds the half of an evenly split cluster that runs more services. That half gets a head start, both when it asks
// for the arbiter's vote and in the fence race (fencer/fence-race.ts).

import type { Element } from "../kernel/cib/element.ts";
import type { NodeId, View } from "../kernel/membership/view.ts";
import { memoize } from "../kernel/objects.ts";
import { hasRunningMember } from "../kernel/quorum/effective.ts";
import { nodeState } from "../model/cib/status-section.ts";
import { historiesOf } from "../model/history/entries.ts";
import { isActive, isPromoted } from "./controller/status/history.ts";

type Side = readonly { readonly id: NodeId }[];

/**
 * The weight of one resource on one node: 0 if stopped, 1 if active, 2 if promoted. So the primary decides between two
 * sides that run the same clone. Cached, because a two-node cluster compares its sides after every status change.
 */
const historyWeight = memoize((history: Element) => (isActive(history) ? 1 + Number(isPromoted(history)) : 0));

function weightOn(cib: Element, id: NodeId): number {
  return historiesOf(nodeState(cib, `${id}`)).reduce((sum, history) => sum + historyWeight(history), 0);
}

export function runsMoreServices(cib: Element, side: Side, other: Side): boolean {
  const weightOf = (nodes: Side) => nodes.reduce((sum, { id }) => sum + weightOn(cib, id), 0);
  return weightOf(side) > weightOf(other);
}

/**
 * How long this half waits before it asks the arbiter: one detection timeout if the other half runs more services.
 *
 * That is long enough, because the halves notice a partition less than one timeout apart. It is short enough, because
 * a watchdog's lease outlasts three timeouts. The arbiter's register grants only one vote, so it does no harm if the
 * halves disagree about who runs more.
 */
export function voteDelayMs(cib: Element, view: View, detectionTimeoutMs: number): number {
  // A half that has just started knows nothing, and lets a running one go first.
  if (!hasRunningMember(view)) return detectionTimeoutMs;

  const rivals = view.departures.filter(({ cause }) => cause !== "left" && cause !== "restarted");
  return runsMoreServices(cib, rivals, view.members) ? detectionTimeoutMs : 0;
}
