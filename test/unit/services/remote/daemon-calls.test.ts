// Tests the order of the agent calls in a remote node's daemon.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type AgentVerb, TAKES_DOUBT } from "../../../../runtime/services/calls.ts";
import { DaemonCalls } from "../../../../runtime/services/remote/daemon-calls.ts";

test("a call waits until the aborted call of its resource has ended, and those of other resources do not", () => {
  const begun: { readonly id: number; readonly text: string }[] = [];
  const calls = new DaemonCalls({
    perform: (effect) => {
      if (effect.type === "plugin-call")
        begun.push({ id: effect.call.id, text: `${effect.call.verb} ${effect.call.resource.id}` });
    },
    send: () => {},
    allowsActivation: () => true,
  });
  const begin = (id: number, verb: AgentVerb, name: string): void => {
    const resource = { id: name, class: "ocf", provider: "systole", type: "dummy" };
    calls.begin({
      type: "call",
      call: { id, resource, verb, parameters: {}, meta: {}, timeoutMs: 1_000, intervalMs: 0 },
    });
  };
  const texts = () => begun.map(({ text }) => text);

  begin(11, "monitor", "web");
  calls.abort(11, "a stop is due");
  begin(12, "stop", "web");
  begin(13, "stop", "db");
  assert.deepEqual(texts(), ["monitor web", "stop db"]);

  calls.ended(begun[0]?.id ?? assert.fail("no call has begun"), { outcome: "unknown", reason: "aborted" });
  assert.deepEqual(texts(), ["monitor web", "stop db", "stop web"]);
});

test("an outcome is kept until later pings are answered, and that of a start beyond", () => {
  const calls = new DaemonCalls({ perform: () => {}, send: () => {}, allowsActivation: () => true });
  const repeat = (act: () => void) => Array.from({ length: 50 }, act);
  repeat(() => calls.pingSent());

  const ended = (["stop", "start"] as const).map((verb, at) => {
    const resource = { id: verb, class: "ocf", type: "dummy" };
    const call = { id: at + 1, resource, verb, parameters: {}, meta: {}, timeoutMs: 1_000, intervalMs: 0 };
    calls.begin({ type: "call", call });
    calls.ended(call.id, { outcome: "done" });
    return call;
  });
  // The calls whose outcomes the daemon can still repeat.
  const kept = () => ended.filter((call) => calls.repeatOutcome(call)).map(({ verb }) => verb);

  repeat(() => calls.pingSent());
  repeat(() => calls.pongReceived());
  assert.deepEqual(kept(), ["stop", "start"]);

  calls.attached();
  repeat(() => calls.pingSent());
  repeat(() => calls.pongReceived());
  assert.deepEqual(kept(), ["start"]);
});

test("only an owner that asks gets the doubt of an outcome, and the agent does not see its question", () => {
  const reported = (meta) => {
    const seen = {};
    const calls = new DaemonCalls({
      perform: ({ call }) => Object.assign(seen, { meta: call.meta }),
      send: ({ outcome }) => Object.assign(seen, { doubt: outcome.doubt }),
      allowsActivation: () => true,
    });
    const resource = { id: "web", class: "ocf", type: "dummy" };
    calls.begin({
      type: "call",
      call: { id: 7, resource, verb: "stop", parameters: {}, meta, timeoutMs: 1_000, intervalMs: 0 },
    });
    calls.ended(1, { outcome: "error", code: "generic", reason: "no sandbox", doubt: "uncallable" });
    return seen;
  };
  assert.deepEqual(reported({ [TAKES_DOUBT]: "true" }), { meta: {}, doubt: "uncallable" });
  assert.deepEqual(reported({}), { meta: {}, doubt: undefined });
});
