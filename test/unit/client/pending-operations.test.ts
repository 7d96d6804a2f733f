// Waits and deletions while an operation is under way, which the CIB does not show.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Connection } from "../../../runtime/client/connection.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { deleteResources } from "../../../runtime/client/resources/delete.ts";
import { createSession } from "../../../runtime/client/session.ts";
import { awaitGoal } from "../../../runtime/client/wait/await-goal.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { collectPending } from "../../../runtime/node/rpc/pending.ts";
import { FakeNode } from "../cli/fake-node.ts";
import { FaultyCluster, serve } from "../cli/simulated-node.ts";
import { rpcNetwork } from "../node/rpc/network.ts";

const WEB = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;

/** The start of web has taken effect on n2, and its call returns 7 s later. */
async function starting(t: TestContext) {
  const cluster = new FaultyCluster(WEB, `<rsc_location id="web-n2" rsc="web" node="n2" score="10"/>`);
  const run = await serve(t, cluster);
  await run("resource stop web --wait");
  const input = cluster.input.bind(cluster);
  const isUp = () => cluster.where("web").length > 0;
  let isDelayed = false;
  cluster.input = (id, one) => {
    if (isDelayed || one.type !== "plugin-outcome" || !isUp()) return input(id, one);
    isDelayed = true;
    cluster.after(7_000, () => input(id, one));
  };
  const started = await run("resource start web");
  assert.equal(started.code, 0, started.err);
  assert.deepEqual(cluster.node(1).machine.pendingResources, ["web"]);
  assert.deepEqual(cluster.node(2).machine.pendingResources, ["web"]);
  return { cluster, run, isUp };
}

for (const line of ["resource stop web --wait", "resource delete web"]) {
  test(`"${line}" waits for a start that is under way, and for the stop after it`, async (t) => {
    const { cluster, run, isUp } = await starting(t);
    const { code, err } = await run(line);
    assert.equal(code, 0, err);
    assert.equal(isUp(), false);
    assert.deepEqual(cluster.pending.resources, []);
  });
}

for (const option of ["", " --node n1"]) {
  test(`a deletion in "maintenance on${option}" is refused, and disables nothing`, async (t) => {
    const cluster = new FaultyCluster(WEB);
    const run = await serve(t, cluster);
    await run(`maintenance on${option}`);
    assert.match((await run("resource delete web --json")).out, /"unmanaged"/);
    await run(`maintenance off${option}`);
    assert.deepEqual(cluster.where("web"), ["n1"]);
  });
}

async function connected(t: TestContext): Promise<{ node: FakeNode; connection: Connection }> {
  const node = await FakeNode.start();
  const connection = await connectApi(node.socket);
  t.after(() => {
    connection.close();
    return node.stop();
  });
  return { node, connection };
}

test("a deletion with an aborted signal changes nothing", async (t) => {
  const { node, connection } = await connected(t);
  const change = await deleteResources(createSession(connection, "test"), "web");
  await assert.rejects(change.apply({ signal: AbortSignal.abort() }), { code: "interrupted" });
  assert.deepEqual(node.requests, []);
});

test("a wait that loses its node says that the change is committed", async (t) => {
  const { node, connection } = await connected(t);
  connection.close();
  await assert.rejects(awaitGoal(connection, { before: node.cib, after: node.cib }, { kind: "settled" }), {
    code: "connection-lost",
    details: [`The change is committed, but its result is unknown. Run "systole status" on another node.`],
  });
});

test("the pending operations are incomplete while a member is silent, or has a later CIB", async () => {
  const cluster = new FaultyCluster("");
  cluster.view([1, 2]);
  const { standing } = cluster.node(1).machine;
  const cib = element("cib", { admin_epoch: "0", epoch: "1", num_updates: "5" });
  // n1 has update 5 of the CIB, and n2 has `numUpdates`. With undefined, n1 gives no result.
  const collect = (numUpdates: number | undefined) => {
    const { node } = rpcNetwork(2);
    const version = { adminEpoch: 0, epoch: 1, numUpdates: 5 };
    node(1).serve("pending", async () => (numUpdates === undefined ? undefined : { resources: [], version }));
    node(2).serve("pending", async () => ({
      resources: ["web"],
      version: { ...version, numUpdates: numUpdates ?? 5 },
    }));
    return collectPending({ rpc: node(1), standing, cib });
  };
  assert.deepEqual(await collect(5), { resources: ["web"], complete: true });
  assert.equal((await collect(6)).complete, false);
  assert.equal((await collect(undefined)).complete, false);
});
