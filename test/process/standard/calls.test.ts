// The standard APIs belong to the running call: timers, exceptions, `process` and `os`, in the real sandbox.
//
// Each member of `steps` runs in the sandbox as one call. `agent.result` returns its value, and `agent.failure` its
// error.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../eventually.ts";
import { sandboxed } from "./sandboxed.ts";

const agent = sandboxed(
  {},
  `import { EventEmitter } from "node:events";
import os from "node:os";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { setTimeout as wait } from "node:timers/promises";
import { deprecate, inspect, promisify } from "node:util";
import { createGunzip, createGzip, gunzipSync, gzipSync } from "node:zlib";
const atLoad = fetch("http://127.0.0.1:1/").catch((error) => error.message);
const never = () => new Promise(() => {});
let calls = 0, ticks = 0, late;
const steps = {
  count: () => (calls += 1),
  timer: () => { setTimeout(() => { throw new Error("in a timer"); }); return never(); },
  immediate: () => { setImmediate(() => { throw new Error("in an immediate"); }); return never(); },
  tick: () => { process.nextTick(() => { throw new Error("in a tick"); }); return never(); },
  afterwards: () => { setTimeout(() => { throw new Error("too late"); }); },
  atLoad: () => atLoad,
  leave: () => { late = wait(1).then(() => fetch("http://127.0.0.1:1/")).catch((error) => error.message); },
  late: () => late,
  async tickOn() { await fetch("http://127.0.0.1:1/").catch(() => {}); setInterval(() => (ticks += 1), 1); await wait(5); },
  async stillTicks() { const before = ticks; await wait(30); return ticks !== before; },
  async timers() {
    const seen = [];
    clearTimeout(+setTimeout(() => seen.push("cleared")));
    setTimeout((word) => seen.push(word), 1, "argument").unref();
    seen.push(await promisify(setTimeout)(5, "promisified"));
    return [...seen, await wait(60_000, 0, { signal: AbortSignal.timeout(1) }).catch((error) => error.name)];
  },
  machine: () => [process.env.PATH ?? null, process.cwd(), os.hostname(), globalThis.process === process, typeof Deno, typeof process.binding],
  exit: () => process.exit(1),
  memory: () => os.freemem(),
  async compute() {
    const emitter = new EventEmitter();
    for (let count = 0; count < 20; count += 1) emitter.on("x", () => {});
    deprecate(() => {}, "old")();
    const lines = [];
    for await (const line of createInterface({ input: Readable.from(["a\\nb"]) })) lines.push(line);
    const unpacked = await pipeline(Readable.from(["packed"]), createGzip(), createGunzip(), text);
    await wait(5);
    return [lines, unpacked, String(gunzipSync(gzipSync("sync"))), inspect({ a: 1 })];
  },
};`,
);

test("an exception in a timer fails its call, and the process survives", async () => {
  assert.equal(await agent.result("count"), 1);
  assert.match(await agent.failure("timer"), /in a timer/);
  assert.match(await agent.failure("immediate"), /in an immediate/);
  assert.match(await agent.failure("tick"), /in a tick/);
  await agent.result("afterwards");
  await eventually(() => agent.log.some((line) => line.includes("too late")), "the late exception is logged");
  assert.equal(await agent.result("count"), 2);
});

test("a standard API is denied outside of a call, and after it", async () => {
  assert.match(String(await agent.result("atLoad")), /^fetch was used outside of a call/);
  await agent.result("leave");
  assert.match(String(await agent.result("late")), /^fetch was used after its call had ended/);
});

test("the timers of a call that used a standard API end with it", async () => {
  await agent.result("tickOn");
  assert.equal(await agent.result("stillTicks"), false);
});

test("timers behave as in Node", async () => {
  assert.deepEqual(await agent.result("timers"), ["argument", "promisified", "AbortError"]);
});

test("process and os reveal nothing, control nothing, and fake no measurement", async () => {
  assert.deepEqual(await agent.result("machine"), [null, "/", "n1", true, "undefined", "undefined"]);
  assert.match(await agent.failure("exit"), /process\.exit is not available/);
  assert.match(await agent.failure("memory"), /os\.freemem is not available/);
});

test("the pure modules work after lockdown", async () => {
  assert.deepEqual(await agent.result("compute"), [["a", "b"], "packed", "sync", "{ a: 1 }"]);
  assert.deepEqual(
    agent.log.filter((line) => /uncaught/i.test(line) && !line.includes("too late")),
    [],
  );
});
