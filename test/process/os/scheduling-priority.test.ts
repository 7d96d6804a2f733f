// Tests scheduling priorities as the kernel reports them. Real-time scheduling needs root or CAP_SYS_NICE.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { after, test } from "node:test";
import { Worker } from "node:worker_threads";
import { realTimePriority } from "../../../runtime/os/native.ts";
import { maintainPriority, raisePriority, startAs } from "../../../runtime/os/scheduling-priority.ts";
import { eventually } from "../../eventually.ts";

const oomScore = (process: number | "self"): number => Number(readFileSync(`/proc/${process}/oom_score_adj`, "latin1"));
const before = oomScore("self");
const { cpu: processor, problem } = raisePriority();
const skip = processor === "real-time" ? false : problem;

const started: number[] = [];
after(() => {
  for (const pid of started) process.kill(pid, "SIGKILL");
});

/** Runs a shell command in a new session, and returns its first line of output. */
function shell(role: Parameters<typeof startAs>[0], line: string) {
  const child = startAs(role, () => spawn("sh", ["-c", line], { detached: true, stdio: ["ignore", "pipe", "ignore"] }));
  assert.ok(child.pid !== undefined);
  return { pid: child.pid, child, said: once(child.stdout, "data").then(([data]) => Number(String(data).trim())) };
}

test("all threads of a node have real-time priority, including later ones", { skip }, async () => {
  await Promise.all(Array.from({ length: 8 }, () => import("node:fs/promises").then((fs) => fs.stat("/"))));
  maintainPriority();
  const ordinary = readdirSync("/proc/self/task").filter((thread) => realTimePriority(Number(thread)) === 0);
  assert.deepEqual(ordinary, []);
});

test("no thread of a node outranks another on which it may busy-wait", { skip }, async () => {
  const setThreadName = "require('fs').writeFileSync('/proc/thread-self/comm', 'pulse')";
  const networkThread = new Worker(
    `${setThreadName}; require('worker_threads').parentPort.on('message', () => {}).postMessage('here')`,
    {
      eval: true,
    },
  );
  await once(networkThread, "message");
  maintainPriority();
  const priorities = readdirSync("/proc/self/task").map((thread) => realTimePriority(Number(thread)));
  await networkThread.terminate();
  assert.ok(priorities.length > 2);
  assert.deepEqual(new Set(priorities), new Set([realTimePriority(process.pid)]));
});

test("a plugin process and its children outrank ordinary work, but not the node", { skip }, async () => {
  const plugin = shell("plugin", "sleep 1000 & echo $!; wait");
  const inner = await plugin.said;
  started.push(plugin.pid, inner);
  const priority = realTimePriority(plugin.pid);
  assert.ok(priority > 0 && priority < realTimePriority(process.pid));
  assert.equal(realTimePriority(inner), priority);
});

test("a plugin in an endless loop is terminated, and does not starve the services", { skip }, async () => {
  const { child } = shell("plugin", "echo 1; while :; do :; done");
  const [, signal] = await once(child, "exit");
  assert.equal(signal, "SIGXCPU");
});

test("a service has normal priority from its start", { skip }, async () => {
  const service = shell("service", "echo $$; exec sleep 1000");
  started.push(await service.said);
  assert.equal(realTimePriority(service.pid), 0);
  assert.equal(oomScore(service.pid), before);
  assert.match(readFileSync(`/proc/${service.pid}/limits`, "latin1"), /Max realtime timeout +unlimited/);
});

test("a program has raised priority, and the service that it leaves behind has normal priority", { skip }, async () => {
  const longer = shell("program", "echo $$; exec sleep 1000");
  started.push(await longer.said);
  for (const line of ["setsid sleep 1000 & echo $!; sleep 0.05", "sleep 1000 & echo $!"]) {
    const program = shell("program", line);
    const service = await program.said;
    started.push(service);
    await eventually(
      () => realTimePriority(service) === 0 && oomScore(service) === before,
      "the service has normal priority",
    );
  }
  assert.ok(realTimePriority(longer.pid) > 0, "a program that still runs is left alone");
});

test("the OOM killer picks the node after others, where permitted; its services are not protected", async () => {
  const allowed = raisePriority().memory;
  assert.equal(/memory is short/.test(problem ?? ""), !allowed);
  assert.equal(oomScore("self") < before, allowed);
});
