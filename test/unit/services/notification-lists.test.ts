// Tests `notificationOf`, which turns the `notify_*` meta attributes of a call into lists of instances. In these
// attributes, a list is separated by spaces, and an empty list is a single space.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentCall } from "../../../runtime/services/calls.ts";
import { notificationOf } from "../../../runtime/services/notifications.ts";

const meta = {
  notify_type: "pre",
  notify_operation: "promote",
  notify_start_resource: " ",
  notify_start_uname: " ",
  notify_promote_resource: "db:1",
  notify_promote_uname: "n2",
  notify_active_resource: "db:0 db:1",
  notify_active_uname: "n2 n1",
  notify_promoted_resource: " ",
  notify_promoted_uname: " ",
};
const call = (id: string, more: Readonly<Record<string, string>> = {}): AgentCall => ({
  id: 1,
  verb: "notify",
  parameters: {},
  timeoutMs: 1,
  intervalMs: 0,
  resource: { id, class: "ocf", provider: "systole", type: "db" },
  meta: { ...meta, ...more },
});

test("a primary that is cut off is listed, and otherwise the member is absent", () => {
  const cutOff = { notify_cut_off_resource: "db:0", notify_cut_off_uname: "n1" };
  assert.deepEqual(notificationOf(call("db", cutOff))?.cutOff, [{ instance: "db", node: "n1" }]);
  assert.equal(Object.hasOwn(notificationOf(call("db")) ?? {}, "cutOff"), false);
});

test("lists name instances as they name themselves: with a number only where instances differ", () => {
  const plain = notificationOf(call("db"));
  assert.deepEqual(plain?.active, [
    { instance: "db", node: "n1" },
    { instance: "db", node: "n2" },
  ]);
  assert.deepEqual(plain.promoting, [{ instance: "db", node: "n2" }]);
  assert.deepEqual([plain.starting, plain.stopping, plain.demoting, plain.promoted], [[], [], [], []]);
  assert.equal(plain.meta["notify_active_uname"], "n2 n1");
  assert.deepEqual(notificationOf(call("db:1"))?.promoting, [{ instance: "db:1", node: "n2" }]);
});

test("parameters without a valid notification type and operation are no notification", () => {
  assert.equal(notificationOf(call("db", { notify_type: "during" })), undefined);
  assert.equal(notificationOf(call("db", { notify_operation: "monitor" })), undefined);
});
