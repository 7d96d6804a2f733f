// Computes an assessment one plan at a time, with a rest after each: the threads of a node outrank its services.

import { setTimeout as sleep } from "node:timers/promises";
import { assess } from "../../client/what-if/assess.ts";
import type { Snapshot } from "../../client/what-if/predict.ts";
import type { Readiness } from "../../model/status/readiness-schema.ts";
import { nowMs } from "../../os/clock.ts";

/** The rest after a step, as a multiple of its duration. */
const REST_FACTOR = 3;
/** No further loss is planned after this much work. */
const BUDGET_MS = 30_000;

export async function assessPaced(snapshot: Snapshot, signal = new AbortController().signal): Promise<Readiness> {
  let workedMs = 0;
  const steps = assess(snapshot, () => workedMs < BUDGET_MS);
  for (;;) {
    const beganMs = nowMs();
    const step = steps.next();
    if (step.done) return step.value;

    const tookMs = nowMs() - beganMs;
    workedMs += tookMs;
    await sleep(REST_FACTOR * tookMs, undefined, { signal });
  }
}
