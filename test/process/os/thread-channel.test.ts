// Tests the requesting end of a thread channel against a real thread.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { ThreadChannel } from "../../../runtime/os/thread-channel.ts";

const THREAD = `
const { parentPort } = require("node:worker_threads");
parentPort.on("message", ({ id, request }) => {
  if (request === "exit") process.exit(3);
  if (request === "fail") parentPort.postMessage({ id, error: new RangeError() });
  if (request === "ping") parentPort.postMessage({ id, reply: "pong" });
});`;

function open(t: TestContext): ThreadChannel<string, string> {
  const channel = new ThreadChannel<string, string>(new Worker(THREAD, { eval: true, execArgv: [] }));
  t.after(() => channel.end());
  return channel;
}

test("an error rejects only its own request", async (t) => {
  const channel = open(t);

  const [, reply] = await Promise.all([assert.rejects(channel.request("fail"), RangeError), channel.request("ping")]);

  assert.deepEqual([reply, channel.isIdle, channel.hasEnded], ["pong", true, false]);
});

test("a timeout rejects all pending and later requests", async (t) => {
  const channel = open(t);
  const error = new Error("late");

  const pending = [channel.request("hang"), channel.request("hang", { afterMs: 1, error })];

  await Promise.all(pending.map((request) => assert.rejects(request, error)));
  await assert.rejects(channel.request("ping"), error);
});

test("the exit of the thread rejects its requests", async (t) => {
  const channel = open(t);

  await assert.rejects(channel.request("exit"), /code 3/);

  assert.ok(channel.hasEnded);
});
