// Real-time threads that share a core take short turns, with this process in the role of the node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { procText, threadsOf } from "../../runtime/os/processes/proc.ts";
import { maintainPriority, raisePriority } from "../../runtime/os/scheduling-priority.ts";
import { threadMs } from "../bench/processes.ts";
import { eventually } from "../eventually.ts";
import { skip } from "./scheduling.ts";

const WORK_MS = 400;
/** Ends by itself, in case the test never gets the core back. */
const BUSY = `require("node:worker_threads").parentPort.postMessage(0); for (const end = Date.now() + 5000; Date.now() < end; );`;

raisePriority({ realTimePriority: true });

function statusField(name: string): number {
  return Number(new RegExp(`^${name}:\\s*(\\d+)`, "m").exec(procText("self/status") ?? "")?.[1]);
}

test("a thread that wakes gets the core after a short turn of a busy one", { skip }, async (t) => {
  execFileSync("taskset", ["-apc", `${statusField("Cpus_allowed_list")}`, `${process.pid}`]);
  const others = threadsOf("self");
  const worker = new Worker(BUSY, { eval: true, execArgv: [] });
  const busy = threadsOf("self").find((thread) => !others.includes(thread)) ?? 0;
  t.after(() => worker.terminate());
  maintainPriority();
  await once(worker, "message");

  let turns = 0;
  for (const endMs = threadMs(process.pid, busy) + WORK_MS; threadMs(process.pid, busy) < endMs; turns += 1)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);

  // The kernel's slice would give four or five.
  assert.ok(turns >= 12, `${turns} turns`);
});

test("each thread has one timer, which ends with it", { skip }, async () => {
  const worker = new Worker("setInterval(() => {}, 1000)", { eval: true, execArgv: [] });
  maintainPriority();
  await worker.terminate();

  await eventually(() => {
    maintainPriority();
    return procText("self/timers")?.match(/^ID:/gm)?.length === threadsOf("self").length;
  }, "one timer for each thread");
});
