// The planner's thread: keeps a copy of the CIB, and makes plans from it.

import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../../kernel/assert.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { nameThread } from "../../os/scheduling-priority.ts";
import { Copy, type CopyStep } from "./copy.ts";
import { BUILD, optionsAt, placementsAt, reasonsOf, timedSchedule } from "./plans.ts";
import type { FromPlanner, ToPlanner } from "./protocol.ts";

/** The main thread reads so many in a few milliseconds. */
const SYNAPSES_AT_ONCE = 1_000;

nameThread("planner");
assert(parentPort !== null, "the planner runs in a worker thread");
// This file is read long after the start of the node.
if (workerData !== BUILD) throw new Error("another release was installed while this node runs");
const port = parentPort;
const copy = new Copy();
let replies: FromPlanner[] = [];

function planInPieces(cib: Element, nowEpochSeconds: number): FromPlanner[] {
  const { graph, problems, tookMs = 0 } = timedSchedule(cib, optionsAt(nowEpochSeconds));
  const { synapses: all, ...rest } = graph;
  const synapses = [...all];
  const pieces: FromPlanner[] = [];
  while (synapses.length > SYNAPSES_AT_ONCE)
    pieces.push({ type: "synapses", synapses: synapses.splice(0, SYNAPSES_AT_ONCE) });
  return [...pieces, { type: "plan", plan: { graph: { ...rest, synapses }, problems, tookMs } }];
}

port.on("message", (message: ToPlanner) => {
  if (message.type === "copy") {
    const steps: readonly CopyStep[] = JSON.parse(message.steps);
    for (const step of steps) copy.apply(step);
    return;
  }
  const cib = copy.root;
  assert(cib !== undefined, "a plan without a CIB");
  if (message.type === "plan") replies = planInPieces(cib, message.nowEpochSeconds);
  if (message.type === "explain") replies = [{ type: "reasons", reasons: reasonsOf(cib, message.nowEpochSeconds) }];
  if (message.type === "place")
    replies = [{ type: "placements", placements: placementsAt(cib, message.nowEpochSeconds) }];
  port.postMessage(replies.shift());
});
