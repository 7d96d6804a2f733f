// Runs the conformance rules for alert sinks, and tests of this sink's own behavior.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, exampleAlerts, testAlertSink } from "systole/sdk/testing";
import sink from "./example-alert.ts";

// On loopback, because `fetch` is the real one if this file runs without the flags of `npm test`.
const parameters = { url: "https://127.0.0.1:8443/rooms/operators", token: "secret" };

/** A fake chat server. It appends each message to `lines`. */
function fakeChat(lines: string[] = []) {
  return createFakeWorld({
    urls: {
      [parameters.url]({ body = "", headers }) {
        if (headers?.["authorization"] !== "Bearer secret") return { status: 401 };
        lines.push(body);
        return {};
      },
    },
  });
}

testAlertSink(sink, { edition: 2, parameters, world: () => fakeChat() });

test("a lost node is urgent", async () => {
  const lines: string[] = [];
  await sink.spec.deliver({ ...exampleAlerts().node, state: "lost" }, fakeChat(lines).context(parameters));
  assert.match(lines[0] ?? "", /^URGENT /);
});

test("a wrong token is an error", async () => {
  const context = fakeChat().context({ ...parameters, token: "wrong" });
  await assert.rejects(sink.spec.deliver(exampleAlerts().node, context), /answered 401/);
});
