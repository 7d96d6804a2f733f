// The priority of threads and of programs, with this process in the role of the node.

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { procText } from "../../runtime/os/processes/proc.ts";
import { runCommand } from "../../runtime/os/programs/run.ts";
import {
  maintainPriority,
  raisePriority,
  startUnprotected,
  withOrdinaryThreads,
} from "../../runtime/os/scheduling-priority.ts";
import { startWorker } from "../../runtime/os/threads.ts";
import { PRINT_SETTINGS, skip, threadPriorities } from "./scheduling.ts";

const ordinarySettings = execSync(PRINT_SETTINGS, { encoding: "utf8" });
raisePriority({ realTimePriority: true });

test("all threads have the same real-time priority, including later ones", { skip }, async (t) => {
  const worker = new Worker("setInterval(() => {}, 1000)", { eval: true, execArgv: [] });
  t.after(() => worker.terminate());
  await once(worker, "online");

  maintainPriority();

  assert.deepEqual(threadPriorities(process.pid), [10]);
});

test("a worker of the node has its priority before the next tick", { skip }, (t) => {
  const worker = startWorker("planner", {});
  t.after(() => worker.terminate());

  assert.deepEqual(threadPriorities(process.pid), [10]);
});

test("the thread of the observers keeps its ordinary priority", { skip }, (t) => {
  const worker = withOrdinaryThreads(() => new Worker("setInterval(() => {}, 1000)", { eval: true, execArgv: [] }));
  t.after(() => worker.terminate());

  maintainPriority();

  assert.deepEqual(threadPriorities(process.pid).sort(), [0, 10]);
});

test("a spawn lowers no thread, and the runaway limit returns after it", { skip }, () => {
  maintainPriority();

  const priorities = startUnprotected(() => threadPriorities(process.pid));

  assert.deepEqual(priorities, [10]);
  assert.match(procText("self/limits") ?? "", /realtime timeout +30000000 /);
});

test("a program inherits nothing of the node's priority", { skip }, async (t) => {
  const context = { signal: t.signal, childEnvironment: {}, forResource: "app" };

  const { stdout } = await runCommand("sh", ["-c", PRINT_SETTINGS], {}, context);

  assert.equal(stdout, ordinarySettings);
});
