// `systole patch` on real nodes, without a reboot: its refusals, and what follows a failure or a killed command.
//
// The patch record is a cluster property that says which node has the turn, and which nodes wait. `marker` is a file
// that exists only if a patch command has run.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { nodeOf } from "../../runtime/client/drill/service.ts";
import { patchNode } from "../../runtime/client/mod.ts";
import { readRecord, writeRecord } from "../../runtime/client/patch/record.ts";
import { createSession, queryCib } from "../../runtime/client/session.ts";
import { snapshotOf } from "../../runtime/client/wait/snapshot.ts";
import type { PatchTurn } from "../../runtime/model/records/patch-turn.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";

test("systole patch", async (t) => {
  const cluster = await Cluster.create(t);
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  await cluster.startAll();
  const constraints = `<rsc_location id="home" rsc="app" node="n1" score="100"/>`;
  await cluster.give(n1, configuration(cluster, { constraints }));
  await cluster.runs(n1, "app");

  const session = createSession(cluster.client(n1), "test");
  const record = async () => readRecord((await queryCib(session)).cib);
  const standbys = async () =>
    (await session.call("overview", {})).nodes.flatMap(({ name, standby }) => (standby ? name : []));
  const marker = join(cluster.directory, "ran");
  /** Resolves with the state, or the code of the error. */
  const patch = async (node: ClusterNode, ...words: readonly string[]): Promise<string | undefined> =>
    /"(?:code|state)":"(.*?)"/.exec((await cluster.systole(node, "patch", "--json", ...words)).out)?.[1];

  await t.test("refuses a typo, a pinned service and maintenance, and changes nothing", async () => {
    assert.equal(await patch(n1, "--", "no-such-program"), "usage");

    await cluster.sh(n1, "for n in n2 n3; do systole constraint add app never-on $n --id not-$n; done");
    assert.equal(await patch(n1, "--", "touch", marker), "not-spared");
    await cluster.sh(n1, "for n in n2 n3; do systole constraint remove not-$n; done; systole maintenance on");
    assert.equal(await patch(n2, "--", "touch", marker), "not-spared");
    await cluster.sh(n1, "systole maintenance off");

    assert.deepEqual([existsSync(marker), await record(), await standbys()], [false, { waiting: [] }, []]);
  });

  await t.test("of simultaneous writes of the record, one succeeds", async () => {
    const { cib } = await queryCib(session);
    const write = (node: ClusterNode) =>
      writeRecord(createSession(cluster.client(node), "test"), cib, { waiting: [node.name] }, "test");
    const outcomes = await Promise.allSettled(cluster.nodes.map(write));
    assert.equal(outcomes.filter(({ status }) => status === "fulfilled").length, 1);
  });

  await t.test("an interruption of the drain undoes it", async () => {
    const interrupt = new AbortController();
    const patching = patchNode({
      socket: n2.socketPath,
      signal: interrupt.signal,
      onProgress: ({ kind }) => kind === "step" && interrupt.abort(),
      run: () => assert.fail("the command has run"),
    });
    await assert.rejects(patching, { code: "interrupted" });
    assert.deepEqual([await record(), await standbys()], [{ waiting: [] }, []]);
  });

  await t.test("a failure halts the waiting node and alerts, and the command is not recorded", async () => {
    const since = cluster.watch.events.length;
    const results = await Promise.all([
      patch(n2, "--", "sh", "-c", "exit 3 # my-secret"),
      patch(n1, "--", "touch", marker),
    ]);
    assert.deepEqual(results, ["patch-failed", "patch-halted"]);
    assert.equal(existsSync(marker), false);
    assert.doesNotMatch(JSON.stringify(await queryCib(session)), /my-secret/);
    await cluster.event("the alert", since, { code: "failover-at-risk" });

    // Replacing the configuration must not clear the halt.
    await cluster.give(n1, configuration(cluster, { constraints })).catch(() => {});
    assert.equal(await patch(n3, "--status"), "patch-halted");
    assert.equal(await patch(n3, "--abort"), "aborted");
  });

  await t.test("a node that was in standby stays there", async () => {
    await cluster.sh(n2, "systole standby");
    assert.equal(await patch(n2, "--", "true"), "patched");
    assert.deepEqual([await record(), await standbys()], [{ waiting: [] }, ["n2"]]);
    await cluster.sh(n2, "systole online");
  });

  await t.test("a service that exits soon after the drain comes back, and its node is not patched", async () => {
    const poison = join(cluster.directory, "poison");
    cluster.addProgram("fragile", `if rm ${poison}; then sleep 3; exit 1; fi; exec sleep 9999`);
    const settings = `--param program=${cluster.directory}/bin/fragile --meta resource-stickiness=1000`;
    await cluster.sh(n1, `systole resource create fragile process ${settings} --monitor 1s`);
    await cluster.sh(n1, `systole resource move fragile n2 --wait; systole resource clear fragile; touch ${poison}`);

    assert.equal(await patch(n2, "--", "touch", marker), "patch-failed");
    assert.equal(existsSync(marker), false);
    assert.equal(nodeOf(snapshotOf((await queryCib(session)).cib), "fragile"), "n2");
    await cluster.sh(n1, "systole patch --abort; systole resource delete fragile --yes");
  });

  await t.test("a killed holder keeps the turn, alerts when overdue, and halts after a boot", async () => {
    const alter = async (change: Partial<PatchTurn>) => {
      const { cib } = await queryCib(session);
      const { turn } = readRecord(cib);
      assert.ok(turn);
      await writeRecord(session, cib, { turn: { ...turn, ...change }, waiting: [] }, "test");
    };
    await cluster.attempt(n2, "systole patch -- sh -c 'kill -9 $PPID' || true");
    assert.equal(await patch(n2, "--finish"), "unchanged");

    const since = cluster.watch.events.length;
    await alter({ dueEpochMs: Date.now() + 4_000 });
    await cluster.event("the alert", since, { code: "failover-at-risk" });
    assert.equal(await patch(n3, "--timeout", "2s", "--", "touch", marker), "still-working");

    await alter({ bootId: "earlier" });
    assert.equal(await patch(n2, "--finish"), "patch-failed");
    assert.equal(await patch(n1, "--abort"), "aborted");
    assert.deepEqual(await standbys(), ["n2"]);
    await cluster.sh(n2, "systole online");
  });

  await t.test("a node that quorum comes to need does not reboot, and the next waits", async () => {
    const patching = patchNode({
      socket: n2.socketPath,
      run: async () => {
        cluster.signal(n3, "SIGTERM");
        await cluster.together(n1, n2);
      },
      reboot: async () => void (await cluster.sh(n2, `touch ${marker}`)),
    });
    await assert.rejects(patching, { code: "patch-failed" });
    await eventually(async () => (await standbys()).length === 0, "n2 is back in service");

    assert.equal(await patch(n1, "--abort"), "aborted");
    assert.equal(await patch(n2, "--timeout", "2s", "--", "touch", marker), "still-working");
    assert.equal(existsSync(marker), false);
  });

  await t.test("a run without quorum has nothing to withdraw", async () => {
    cluster.signal(n1, "SIGTERM");
    await cluster.ended(n1);
    const patching = patchNode({ socket: n2.socketPath, run: async () => {}, timeoutMs: 1_000 });
    await assert.rejects(patching, { code: "still-working", details: [] });
  });
});
