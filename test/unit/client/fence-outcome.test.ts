// A fence request whose coordinator is lost before it answers.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connectApi } from "../../../runtime/client/connection.ts";
import { fence } from "../../../runtime/client/fencing.ts";
import { createSession, type Session } from "../../../runtime/client/session.ts";
import { refused } from "../../../runtime/os/errors.ts";
import type { FenceRecord } from "../../../runtime/services/fencer/types.ts";
import { FakeNode, NOON_EPOCH_MS } from "../cli/fake-node.ts";

/**
 * Requests a reboot of n3, and loses the coordinator. The fence history has an earlier fence of n3. Each later query
 * also finds the next of `stages`, which overrides the fields of a pending reboot of n3.
 */
async function rebootWith(t: TestContext, ...stages: Partial<FenceRecord>[]): Promise<string> {
  const node = await FakeNode.start();
  const session = createSession(await connectApi(node.socket), "alice@n1");
  t.after(async () => {
    session.close();
    await node.stop();
  });

  const earlier = node.fences;
  const record: FenceRecord = { target: "n3", action: "reboot", state: "pending", epochMs: NOON_EPOCH_MS };
  let isRequested = false;
  const call: Session["call"] = (method, ...rest) => {
    if (isRequested) node.fences = [...earlier, { ...record, ...(stages.shift() ?? assert.fail("it still waits")) }];
    if (method !== "request") return session.call(method, ...rest);

    isRequested = true;
    return Promise.reject(refused({ relayed: "coordinator-changed" }, "The coordinator has changed."));
  };
  return await fence({ ...session, call }, "n3", { action: "reboot" });
}

test("it succeeds when the next coordinator has fenced the node", async (t) => {
  assert.match(await rebootWith(t, { target: "n2", state: "done" }, {}, { state: "done", device: "rack" }), /rack/);
});

test("it fails when that fence fails", async (t) => {
  await assert.rejects(rebootWith(t, { state: "failed" }), { originalCode: "fence-failed" });
});

test("its outcome stays unknown after another action", async (t) => {
  await assert.rejects(rebootWith(t, { action: "on", state: "done" }), { originalCode: "coordinator-changed" });
});
