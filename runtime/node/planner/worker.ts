// The planner's thread: keeps a copy of the CIB, and makes plans from it.

import type { Element } from "../../kernel/cib/element.ts";
import { nameThread } from "../../os/scheduling-priority.ts";
import type { Plan } from "../../services/messages.ts";
import type { Synapse } from "../../services/transition.ts";
import { optionsAt, timedSchedule } from "./plans.ts";
import { serveWithCib } from "./thread.ts";

export type ToPlanner =
  | { readonly type: "plan"; readonly nowEpochSeconds: number }
  /** Requests the next piece of the last plan. */
  | { readonly type: "more" };

export type FromPlanner =
  /** A piece of a plan. */
  | { readonly type: "synapses"; readonly synapses: readonly Synapse[] }
  /** The plan, with the last of its synapses. */
  | { readonly type: "plan"; readonly plan: Plan };

/**
 * A plan is sent in pieces of this many synapses (the nodes of its graph). The main thread reads a piece in a few
 * milliseconds.
 */
const SYNAPSES_AT_ONCE = 1_000;

nameThread("planner");
let replies: FromPlanner[] = [];

function planInPieces(cib: Element, nowEpochSeconds: number): FromPlanner[] {
  const { graph, problems, rollouts, tookMs = 0 } = timedSchedule(cib, optionsAt(nowEpochSeconds));
  const { synapses: all, ...rest } = graph;
  const synapses = [...all];
  const pieces: FromPlanner[] = [];
  while (synapses.length > SYNAPSES_AT_ONCE)
    pieces.push({ type: "synapses", synapses: synapses.splice(0, SYNAPSES_AT_ONCE) });
  return [
    ...pieces,
    { type: "plan", plan: { graph: { ...rest, synapses }, problems, ...(rollouts && { rollouts }), tookMs } },
  ];
}

serveWithCib((request: ToPlanner, cib) => {
  if (request.type === "plan") replies = planInPieces(cib, request.nowEpochSeconds);
  return replies.shift();
});
