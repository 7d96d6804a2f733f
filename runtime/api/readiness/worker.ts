// The thread that assesses a large cluster, once.

import { parentPort, workerData } from "node:worker_threads";
import type { Snapshot } from "../../client/what-if/predict.ts";
import { assert } from "../../kernel/assert.ts";
import { Copy, type CopyStep } from "../../node/planner/copy.ts";
import { BUILD } from "../../node/planner/plans.ts";
import { nameThread } from "../../os/scheduling-priority.ts";
import { assessPaced } from "./paced.ts";

/** Steps of the copy of the CIB as JSON, and at last the rest of the snapshot. */
export type ToAssessor = string | Snapshot;

nameThread("assessor");
assert(parentPort !== null, "the assessor runs in a worker thread");
// This file is read long after the start of the node.
if (workerData !== BUILD) throw new Error("another release was installed while this node runs");
const port = parentPort;
const copy = new Copy();

port.on("message", async (message: ToAssessor) => {
  if (typeof message === "string") {
    const steps: readonly CopyStep[] = JSON.parse(message);
    for (const step of steps) copy.apply(step);
    return;
  }
  const cib = copy.root;
  assert(cib !== undefined, "an assessment without a CIB");
  port.postMessage(await assessPaced({ ...message, report: { ...message.report, cib } }));
});
