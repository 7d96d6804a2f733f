// `npm run soak -- predictions`: judges the readiness assessment and the availability record on random real clusters.
// See docs/internals/soaks.md.

import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { numberOption, textOption } from "../../bench/options.ts";
import { requires } from "../../lab/requires.ts";
import { SHARED_DISK } from "../../lab/shared-disk.ts";
import { describePlan, drawPlan, type Plan, SCHEDULE_LENGTH } from "./plan.ts";
import { describeRun, judge, type Run } from "./summary.ts";
import type { Order, Outcome } from "./worker.ts";

/** The product's default. */
const DETECTION_MS = 1_000;
const WORKER = join(import.meta.dirname, "worker.ts");
const PROGRAMS = {
  nginx: "nginx-light",
  "redis-server": "redis-server",
  corosync: "corosync",
  "corosync-qdevice": "corosync-qdevice",
  "corosync-qnetd": "corosync-qnetd",
};

/** Takes plans from the queue until it is empty, or the worker has died. */
async function runLane(queue: Plan[], detectionMs: number): Promise<Run[]> {
  const worker = fork(WORKER);
  const exit = once(worker, "exit").then((): Outcome => ({ error: "its process has ended" }));

  const runs: Run[] = [];
  while (worker.connected) {
    const plan = queue.shift();
    if (plan === undefined) break;

    worker.send({ seed: plan.seed, detectionMs } satisfies Order);
    const answer = new Promise<Outcome>((resolve) => worker.once("message", resolve));
    const run = { plan, outcome: await Promise.race([answer, exit]) };
    console.log(describeRun(run));
    runs.push(run);
  }

  worker.kill();
  await exit;
  return runs;
}

export async function predictions(options: readonly string[]): Promise<boolean> {
  const obstacle = requires("namespaces", "overlays", ...SHARED_DISK, PROGRAMS);
  if (obstacle) {
    console.error(`This campaign cannot run: ${obstacle}.`);
    return false;
  }

  const first = numberOption(options, "seed", 1);
  const only = new RegExp(textOption(options, "only") ?? "");
  const plans = Array.from({ length: numberOption(options, "runs", SCHEDULE_LENGTH) }, (_, at) => drawPlan(first + at));
  const queue = plans.filter((plan) => only.test(describePlan(plan)));

  const detectionMs = numberOption(options, "detection-ms", DETECTION_MS);
  const lanes = Array.from({ length: numberOption(options, "parallel", 1) }, () => runLane(queue, detectionMs));
  return judge((await Promise.all(lanes)).flat());
}
