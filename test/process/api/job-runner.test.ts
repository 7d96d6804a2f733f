// Tests where the jobs of observers (the parts of a node that only report, such as metrics) run: inline for a small
// cluster, and in one restartable thread for a large one.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Worker } from "node:worker_threads";
import { Statistics } from "../../../runtime/advice/metrics/statistics.ts";
import { JobRunner } from "../../../runtime/api/observers/job-runner.ts";
import { type Job, runJob } from "../../../runtime/api/observers/jobs.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { BUILD } from "../../../runtime/node/planner/plans.ts";
import { startOrdinaryWorker } from "../../../runtime/os/threads.ts";
import { scaleCib } from "../../bench/scale-cib.ts";
import { observedSnapshot, service, settledCluster } from "../../unit/advice/forecast/fixtures.ts";

const LARGE = parseXml(scaleCib(3, 420));
const {
  report: { cib: SMALL, ...report },
  ...rest
} = observedSnapshot(settledCluster({ resources: service("web") }));
const { epochMs, standing } = report;

const statistics = new Statistics();
statistics.add({ id: "web", class: "systemd", type: "web" }, "start", 5);

const READINESS: Job = { name: "readiness", params: [report, rest] };
const OUTAGES: Job = { name: "outages", params: [{ type: "find-outages", standing, epochMs }] };
const JOBS: readonly Job[] = [
  READINESS,
  OUTAGES,
  { name: "metrics", params: [report, statistics, undefined] },
  { name: "causes", params: [epochMs] },
  { name: "why", params: [epochMs, "web"] },
];

function openRunner(t: TestContext) {
  const workers: Worker[] = [];
  const runner = new JobRunner(() => {
    const worker = startOrdinaryWorker("observers", { workerData: BUILD });
    workers.push(worker);
    return worker;
  });
  t.after(() => runner.stopThread());
  return { runner, workers, signal: new AbortController().signal };
}

test("a small cluster starts no thread", async (t) => {
  const { runner, workers, signal } = openRunner(t);
  for (const job of JOBS) await runner.run(job, SMALL, signal);
  assert.equal(workers.length, 0);
});

test("one thread gives the same results, survives an aborted job, and is replaced when it dies", async (t) => {
  const { runner, workers, signal } = openRunner(t);
  const lost = assert.rejects(runner.run(OUTAGES, LARGE, signal), /thread ended/);
  await workers[0]?.terminate();
  await lost;

  const round = new AbortController();
  const aborted = runner.run(READINESS, LARGE, round.signal);
  round.abort();
  await assert.rejects(aborted, /aborted/);

  const results = await Promise.all(JOBS.map((job) => runner.run(job, LARGE, signal)));
  assert.deepEqual(results, await Promise.all(JOBS.map((job) => runJob(job, LARGE, { signal, cpuShare: 1 }))));
  assert.equal(workers.length, 2);
});
