// Tests a crash of the node's process under the packaged unit, with a real systemd and the default timeouts.

import assert from "node:assert/strict";
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, processesOf } from "../lab/cluster.ts";
import { SYSTEMD, systemdMachines, UNIT } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";
import { FakeWatchdog, waitForWatchdogs } from "../process/watchdog-fake.ts";

const skip = requires(...SYSTEMD);

/** A start that takes longer than the detection timeout, as on a slow machine. Only the notice can bridge it. */
const SLOW_UNIT = UNIT.replace("[Service]\n", "[Service]\nExecStartPre=sleep 3\n");

/** Long enough for that start, also on a busy machine. */
const WATCHDOG_MS = 12_000;
const BY_WATCHDOG = { fencing: "", options: { "stonith-watchdog-timeout": "60s" } };

/** app runs only on a node with the transient attribute "link". */
const NEEDS_LINK = `<rsc_location id="linked" rsc="app"><rule id="linked-rule" score="-INFINITY"><expression id="linked-is" attribute="link" operation="not_defined"/></rule></rsc_location>`;

/** app runs on the coordinator, which is the `victim`. */
async function begin(t: TestContext, nodes: number, hasWatchdogs = false) {
  const machines = systemdMachines(() => SLOW_UNIT);
  const cluster = await Cluster.create(t, { nodes, networks: true, defaultTimeouts: true, machines });
  const watchdogs = hasWatchdogs ? cluster.nodes.map((node) => new FakeWatchdog(cluster, node, WATCHDOG_MS)) : [];
  for (const watchdog of watchdogs) t.after(() => watchdog.close());
  for (const [at, node] of cluster.nodes.entries()) {
    // A change of the key rewrites the file of each node.
    const keyFile = join(node.directory, "cluster.key");
    copyFileSync(join(cluster.directory, "cluster.key"), keyFile);
    cluster.configure(node, { keyFile, quorum: { twoNode: nodes === 2 }, ...watchdogs[at]?.config });
  }
  await cluster.startAll();
  const victim = cluster.node(cluster.status(cluster.node("n1"))?.coordinator ?? "");
  const peer = cluster.nodes.find((node) => node !== victim) ?? assert.fail();

  await cluster.give(victim, configuration(cluster, { constraints: NEEDS_LINK, ...(hasWatchdogs && BY_WATCHDOG) }));
  if (hasWatchdogs) await waitForWatchdogs(cluster);
  await cluster.sh(victim, `systole attribute set ${victim.name} link up --transient`);
  await cluster.runs(peer, "app");
  const service = await processesOf(cluster, victim, "sleep");
  assert.equal(service.length, 1);

  const systemctl = (node: ClusterNode, ...words: string[]) =>
    cluster.machine(node).run("systemctl", ...words, "systole");
  const crash = async (...victims: ClusterNode[]): Promise<void> => {
    const incarnationOf = (node: ClusterNode) =>
      cluster.watch.reports().find((entry) => entry.node.id === node.id)?.report.node.incarnation;
    const before = victims.map(incarnationOf);
    for (const node of victims) systemctl(node, "kill", "--kill-whom=main", "--signal=KILL");
    await eventually(() => victims.every((node, at) => (incarnationOf(node) ?? 0) > (before[at] ?? 0)), "the restart");

    await cluster.together(...cluster.nodes);
    await cluster.runs(peer, "app");
    assert.deepEqual(await processesOf(cluster, victim, "sleep"), service, "the same process");
    assert.deepEqual(
      cluster.watch.events.filter(({ code }) => code === "fence-begins"),
      [],
    );
  };
  return { cluster, victim, peer, watchdogs, crash, systemctl };
}

test("a crash of the coordinator, and one of all nodes, fence nothing and restart nothing", { skip }, async (t) => {
  const { cluster, victim, peer, crash, systemctl } = await begin(t, 3);
  await cluster.sh(victim, "systole key change");
  await crash(victim);
  assert.doesNotMatch(cluster.log(peer, 500), /Datagrams come from/);
  await crash(...cluster.nodes);

  const since = cluster.watch.events.length;
  systemctl(peer, "stop");
  await cluster.together(...cluster.nodes.filter((node) => node !== peer));
  assert.ok(!cluster.watch.events.slice(since).some(({ code }) => code === "peer-crashed"), "a stop sends no notice");
  assert.ok(!existsSync(cluster.machine(peer).pathOf("/run/systole.crash-notice")));
});

test("one of two nodes survives a crash, and is fenced if it does not return", { skip }, async (t) => {
  const { cluster, victim, crash, systemctl } = await begin(t, 2);
  await crash(victim);

  const since = cluster.watch.events.length;
  cluster.machine(victim).unit("systole.service.d/broken.conf", "[Service]\nExecStartPre=false\n");
  cluster.machine(victim).run("systemctl", "daemon-reload");
  systemctl(victim, "kill", "--kill-whom=main", "--signal=KILL");
  await cluster.event("the notice", since, { code: "peer-crashed", node: victim.name });
  await cluster.event("the fence", since, { code: "fenced", node: victim.name });
});

test("the next process takes over an armed watchdog", { skip }, async (t) => {
  const { victim, watchdogs, crash } = await begin(t, 3, true);
  await crash(victim);

  const watchdog = watchdogs[victim.id - 1] ?? assert.fail();
  const { feedings } = watchdog;
  await eventually(() => watchdog.feedings > feedings, "the watchdog is fed again");
  assert.equal(watchdog.resetMs, undefined);
});
