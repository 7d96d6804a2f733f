// Tests the order of the agent calls in a remote node's daemon.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentVerb } from "../../../../runtime/services/calls.ts";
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
