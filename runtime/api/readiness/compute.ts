// Chooses the thread for an assessment by the planner's rule. A large cluster gets one of its own, so that a failover
// plan never waits behind it.

import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Snapshot } from "../../client/what-if/predict.ts";
import { element } from "../../kernel/cib/element.ts";
import { isLarge } from "../../model/capacity.ts";
import type { Readiness } from "../../model/status/readiness-schema.ts";
import { copyPieces } from "../../node/planner/copy.ts";
import { BUILD } from "../../node/planner/plans.ts";
import { startWorker } from "../../os/threads.ts";
import { assessPaced } from "./paced.ts";
import type { ToAssessor } from "./worker.ts";

export function computeReadiness(snapshot: Snapshot, signal: AbortSignal): Promise<Readiness> {
  return (isLarge(snapshot.report.cib) ? assessInThread : assessPaced)(snapshot, signal);
}

export async function assessInThread(snapshot: Snapshot, signal: AbortSignal): Promise<Readiness> {
  const worker = startWorker("assessor", { workerData: BUILD });
  const send = async (): Promise<void> => {
    const post = (message: ToAssessor): void => worker.postMessage(message);
    for (const piece of copyPieces(undefined, snapshot.report.cib)) {
      post(piece);
      await nextTurn(undefined, { signal });
    }
    post({ ...snapshot, report: { ...snapshot.report, cib: element("cib") } });
  };

  // An error may still arrive after an abort, when nobody waits for it.
  worker.on("error", () => undefined);
  try {
    const [[readiness]] = await Promise.all([once(worker, "message", { signal }), send()]);
    return readiness;
  } finally {
    void worker.terminate();
  }
}
