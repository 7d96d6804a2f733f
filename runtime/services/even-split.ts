// Finds the side of an even split that runs the services. It gets a head start: for the arbiter's vote, and in the
// fence race (fencer/fence-race.ts).

import type { Element } from "../kernel/cib/element.ts";
import type { NodeId, View } from "../kernel/membership/view.ts";
import { memoize } from "../kernel/objects.ts";
import { hasRunningMember } from "../kernel/quorum/effective.ts";
import { nodeState } from "../model/cib/status-section.ts";
import { historiesOf } from "../model/history/entries.ts";
import { isActive, isPromoted } from "./controller/status/history.ts";

type Side = readonly { readonly id: NodeId }[];

/**
 * A promoted instance counts twice, so it decides between two sides that run the same clone. Cached, because two nodes
 * compare after every change of the status.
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
 * How long a half waits before it asks the arbiter. The halves notice a partition less than one detection timeout
 * apart, and a watchdog's lease outlasts three. Only the register decides, so halves that disagree about the services
 * do no harm.
 */
export function voteDelayMs(cib: Element, view: View, detectionTimeoutMs: number): number {
  // A half that has just started knows nothing, and lets a running one go first.
  if (!hasRunningMember(view)) return detectionTimeoutMs;

  const rivals = view.departures.filter(({ cause }) => cause !== "left" && cause !== "restarted");
  return runsMoreServices(cib, rivals, view.members) ? detectionTimeoutMs : 0;
}
