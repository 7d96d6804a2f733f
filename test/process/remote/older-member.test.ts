// Tests that a node of 0.1.0 cannot come back into a cluster with remote nodes.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EXIT } from "../../../runtime/os/errors.ts";
import { Cluster, configuration, dummy } from "../../lab/cluster.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";
import { releaseMissing, releaseProgram } from "../../releases.ts";

const RELEASE = "7e4af94";

test("a member of an earlier release never meets a remote node", { skip: releaseMissing(RELEASE) }, async (t) => {
  const cluster = await Cluster.create(t);
  const remotes = await RemoteNodes.create(cluster);
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const earlier = releaseProgram(RELEASE);
  const stopFirst = async () => {
    cluster.signal(n1, "SIGTERM");
    assert.equal(await cluster.ended(n1), 0);
  };
  const constraints = '<rsc_location id="at" rsc="app" node="r1" score="100"/>';
  const withRemote = configuration(cluster, { resources: remotes.connections() + dummy("app"), constraints });

  await cluster.startAll();
  await cluster.give(n2, withRemote);
  await remotes.joinAll(n1);
  await cluster.runs(n1, "app", (on) => on === "r1");
  await stopFirst();
  await cluster.together(n2, n3);
  const since = cluster.watch.events.length;

  await t.test("after a downgrade, it does not start", async () => {
    cluster.start(n1, {}, earlier);
    assert.equal(await cluster.ended(n1), EXIT.data, cluster.log(n1));
  });

  await t.test("without its state, it stays out, and disturbs nothing", async () => {
    rmSync(join(n1.directory, "state"), { recursive: true });
    cluster.start(n1, {}, earlier);
    await cluster.event("n1 is refused", since, { code: "node-too-old" });
    await cluster.sh(n2, "systole attribute set r1 rack 7");
    await cluster.together(n2, n3);
    await stopFirst();

    cluster.start(n1);
    await cluster.together(...cluster.nodes);
    assert.equal(await cluster.runs(n1, "app"), "r1");
    const isHarm = ({ kind, resource }: { kind: string; resource?: string }) => kind === "fence" || resource === "app";
    assert.deepEqual(
      cluster.watch.events.slice(since).filter((event) => isHarm(event) && event.code !== "probe"),
      [],
    );
  });
});
