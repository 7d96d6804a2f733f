// Node, cluster, fencing, plugin, diagnostic and backup operations through the client library.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { backup } from "../../../runtime/client/backup/create.ts";
import { startCluster } from "../../../runtime/client/cluster/start.ts";
import { stopCluster } from "../../../runtime/client/cluster/stop.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { checkStatus } from "../../../runtime/client/diagnostics/check.ts";
import { checkHealth } from "../../../runtime/client/diagnostics/doctor.ts";
import { queryEvents } from "../../../runtime/client/diagnostics/events.ts";
import { watchStatus } from "../../../runtime/client/diagnostics/status.ts";
import { confirmFenced, fence, fencingStatus } from "../../../runtime/client/fencing.ts";
import { getNode, getUtilization, online, setUtilization, standby } from "../../../runtime/client/nodes/nodes.ts";
import { stopNode } from "../../../runtime/client/nodes/stop.ts";
import { bundlePlugin } from "../../../runtime/client/plugins/bundle.ts";
import { addPlugin, removePlugin, updatePlugin } from "../../../runtime/client/plugins/install.ts";
import { type Review, ReviewError } from "../../../runtime/client/plugins/review.ts";
import { createSession } from "../../../runtime/client/session.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { holdOf } from "../../../runtime/model/records/cluster-stop.ts";
import { readPluginLock } from "../../../runtime/model/records/plugin-lock.ts";
import { CIB_TEXT, FakeNode } from "../cli/fake-node.ts";

async function connect(t: TestContext) {
  const node = await FakeNode.start();
  const session = createSession(await connectApi(node.socket), "alice@n1");
  const directory = mkdtempSync(join(tmpdir(), "systole-client-"));
  t.after(async () => {
    session.close();
    await node.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  return { node, session, directory };
}

test("standby and utilization are changes that take effect on apply", async (t) => {
  const { session } = await connect(t);
  const change = standby(session, "n2");
  assert.ok((await change.preview()).actions.length > 0);
  assert.equal((await online(session, "n2").apply()).changed, false);
  assert.equal((await change.apply()).changed, true);
  assert.equal((await online(session, "n2").apply()).changed, true);
  await setUtilization(session, "n1", "memory", "64").apply();
  assert.deepEqual(await getUtilization(session, "n1"), { memory: "64" });
  await assert.rejects(getNode(session, "n9"), { code: "not-found" });
});

test("a node stop names the node, which then closes the connection", async (t) => {
  const { session } = await connect(t);
  const stopping = await stopNode(session);
  assert.deepEqual([stopping.node, stopping.leftRunning], ["n1", []]);
  await session.closed;
});

test("a cluster stop changes nothing before apply, and a start does not skip an unknown node", async (t) => {
  const { node, session } = await connect(t);
  const stop = await stopCluster(session, { keepNodes: true });
  assert.deepEqual(stop.services, ["web", "desk", "database-clone"]);
  assert.equal(holdOf(node.cib), undefined);
  await assert.rejects(stop.apply({ signal: AbortSignal.abort() }), { code: "still-stopping" });
  assert.notEqual(holdOf(node.cib), undefined);
  await assert.rejects(startCluster(session, { without: ["n9"] }), { code: "not-found" });
  await (await startCluster(session, { without: ["n3"] })).apply();
  assert.equal(holdOf(node.cib), undefined);
});

test("nothing is fenced unless the confirmation succeeds", async (t) => {
  const { node, session } = await connect(t);
  const confirmNode = () => Promise.reject(new Error("cancelled"));
  await assert.rejects(fence(session, "n3", { confirmNode }), /cancelled/);
  await assert.rejects(confirmFenced(session, "n3", { confirmNode }), /cancelled/);
  await assert.rejects(fence(session, "n9"), { code: "not-found" });
  assert.equal(node.requests.length, 0);
  await fence(session, "n3", { action: "reboot" });
  assert.match(JSON.stringify(node.requests), /"node":"n3","action":"reboot".*alice@n1/);
  await assert.rejects(fence(session, "n1"), { code: "refused", originalCode: "no-device" });
  assert.equal((await fencingStatus(session)).ready, false);
});

test("the exact name of a node is never resolved to another node", async (t) => {
  const { node, session } = await connect(t);
  node.cib = parseXml(CIB_TEXT.replace('<node id="2" uname="n2"/>', '<node id="2" uname="N3"/>'));
  const confirmNode = (name: string) => Promise.reject(new Error(name));
  await assert.rejects(fence(session, "n3", { confirmNode }), { message: "n3" });
  await assert.rejects(confirmFenced(session, "n3", { confirmNode }), { message: "n3" });
});

test("a plugin is installed only with approval, and updated only after a good trial", async (t) => {
  const { node, session, directory } = await connect(t);
  const version = async (summary: string) => {
    const file = join(directory, `${summary}.ts`);
    writeFileSync(
      file,
      `import { defineResourceAgent, Type } from "systole/sdk";
      export default defineResourceAgent({ name: "lamp", summary: "${summary}", parameters: Type.Object({}),
        permissions: { run: ["lampctl"] }, monitor: async () => "stopped", start: async () => {}, stop: async () => {} });`,
    );
    return { bundle: await bundlePlugin(file), signatures: [] };
  };
  const installed = () => readPluginLock(node.cib).plugins.map(({ current }) => current.sha512);
  const first = await version("first");
  await assert.rejects(
    addPlugin(session, first),
    (error) => error instanceof ReviewError && error.review.name === "lamp",
  );
  await assert.rejects(addPlugin(session, first, { approve: () => false }), { code: "plugin-approval" });
  assert.deepEqual(installed(), []);

  const reviews: Review[] = [];
  const approve = (review: Review) => reviews.push(review) > 0;
  await addPlugin(session, first, { approve });
  node.plugins.candidateSays = "stopped";
  await assert.rejects(updatePlugin(session, await version("second"), { approve }), { code: "plugin-unproven" });
  assert.deepEqual(
    reviews.map(({ grants }) => grants),
    [{ run: ["lampctl"] }],
  );
  assert.deepEqual(installed(), [first.bundle.sha512]);
  await removePlugin(session, "lamp");
  assert.deepEqual(installed(), []);
});

test("diagnostics return data", async (t) => {
  const { session } = await connect(t);
  assert.ok((await checkHealth(session)).some(({ node, topic }) => node === "n2" && topic === "clock"));
  assert.notEqual((await checkStatus(session)).findings.length, 0);
  assert.deepEqual((await queryEvents(session)).silent, ["n3"]);
  await assert.rejects(queryEvents(session, { resource: "nothing" }), { code: "not-found" });
  const stop = new AbortController();
  const codes: string[] = [];
  await watchStatus(session, {
    signal: stop.signal,
    onEvent: ({ code }) => codes.push(code),
    onStatus: () => stop.abort(),
  });
  assert.deepEqual(codes, ["view"]);
});

test("a backup does not overwrite a file without `overwrite`", async (t) => {
  const { session, directory } = await connect(t);
  const file = join(directory, "backup");
  assert.equal((await backup(session, file)).cluster, "shop");
  await assert.rejects(backup(session, file), { code: "backup-exists" });
  await backup(session, file, { overwrite: true });
});
