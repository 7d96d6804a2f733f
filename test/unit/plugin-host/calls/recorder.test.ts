// Tests the call trace of `systole dev`: it has all calls with their capability calls, is bounded in size, and records
// only after a client has polled. The tests feed the recorder directly, without a plugin.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CallRecorder } from "../../../../runtime/plugin-host/calls/recorder.ts";

const web = { subject: "web", plugin: "ocf:systole:shop" };
const capabilityCall = { resource: "web", name: "run", args: ["shopctl", ["status"]], tookMs: 2 };

test("a call is reported to the plugin's subscribers with its capability calls, their results and denials", async () => {
  const recorder = new CallRecorder();
  await recorder.follow("resource-agent", "monitor", web, Promise.resolve({ outcome: "done" }));
  const { last, calls } = await recorder.after("resource-agent", "shop");
  assert.deepEqual(calls, [], "nobody had asked yet");

  const polled = recorder.after("resource-agent", "shop", last);
  const other = { subject: "db", plugin: "ocf:heartbeat:shop" };
  await recorder.follow("resource-agent", "start", other, Promise.resolve({ outcome: "done" }));
  const call = Promise.resolve().then(() => {
    recorder.addCapabilityCall({ ...capabilityCall, result: { code: 0 } });
    recorder.addCapabilityCall({ ...capabilityCall, failure: { denied: true, text: "no" } });
    return { outcome: "state", state: "failed", reason: "dark" };
  });
  await recorder.follow("resource-agent", "monitor", web, call);
  const [seen, ...more] = (await polled).calls;
  assert.deepEqual(more, []);
  assert.deepEqual([seen?.verb, seen?.outcome, seen?.reason, seen?.good], ["monitor", "failed", "dark", false]);
  const text = 'run("shopctl", ["status"])';
  assert.deepEqual(seen?.deeds, [
    { text, tookMs: 2, result: "{ code: 0 }" },
    { text, tookMs: 2, failure: { denied: true, text: "no" } },
  ]);
});

test("long texts and long lists of capability calls are truncated", async () => {
  const recorder = new CallRecorder();
  const { last } = await recorder.after("resource-agent", "shop");
  const call = Promise.resolve().then(() => {
    for (let count = 0; count < 1_000; count += 1)
      recorder.addCapabilityCall({ ...capabilityCall, result: "x".repeat(100_000) });
    return { outcome: "done" };
  });
  await recorder.follow("resource-agent", "start", web, call);
  const [seen] = (await recorder.after("resource-agent", "shop", last)).calls;
  assert.equal((seen?.deeds.length ?? 0) + (seen?.more ?? 0), 1_000);
  assert.ok(JSON.stringify(seen).length < 200_000);
});

test("a call has the log lines of its resource and of its plugin's console, in order with its capability calls", async () => {
  const recorder = new CallRecorder();
  const { last } = await recorder.after("resource-agent", "shop");
  const plugin = "Plugin ocf:systole:shop";
  recorder.log({ level: "info", text: "loaded", plugin });
  const call = Promise.resolve().then(() => {
    recorder.addCapabilityCall(capabilityCall);
    recorder.log({ level: "warn", text: "logged", plugin: "agents/shop", resource: "web" });
    recorder.log({ level: "info", text: "printed", plugin });
    recorder.log({ level: "info", text: "of another plugin", plugin: "Plugin ocf:systole:db" });
    recorder.log({ level: "info", text: "of another resource", plugin: "agents/db", resource: "db" });
    return { outcome: "done" };
  });
  await recorder.follow("resource-agent", "start", web, call);
  assert.deepEqual((await recorder.after("resource-agent", "shop", last)).calls[0]?.log, [
    { level: "info", text: "loaded", afterDeeds: 0 },
    { level: "warn", text: "logged", afterDeeds: 1 },
    { level: "info", text: "printed", afterDeeds: 1 },
  ]);
});
