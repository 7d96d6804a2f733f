// Tests that the vote of a real quorum device (corosync-qdevice on each node, corosync-qnetd on a third machine) counts
// in our quorum. With it, one of two nodes continues alone; without it, that node stops its services.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { runsOn } from "../../runtime/cli/demo/operator.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing, machinesOf } from "../lab/testbed.ts";

const skip = requires(...COROSYNC, { "corosync-qdevice": "corosync-qdevice", "corosync-qnetd": "corosync-qnetd" });

/** The machine that runs qnetd. It is not a node. */
const WITNESS = "n3";
const DEVICE = `device {
model: net
votes: 1
timeout: 3000
sync_timeout: 4000
net {
host: 10.77.0.3
algorithm: ffsplit
tls: off
}
}
`;

function startWitness(lab: CorosyncRing): void {
  const command = "mkdir -p /run/corosync-qnetd; setsid corosync-qnetd -f -s off >/dev/null 2>&1 </dev/null &";
  lab.run("exec", WITNESS, "sh", "-c", command);
}

/** Starts a node's daemon with two nodes and the quorum device. */
function useDevice(lab: CorosyncRing, node: string): void {
  const file = lab.path(node, "etc-corosync/corosync.conf");
  const before = readFileSync(file, "utf8");
  const after = before.replace("two_node: 0\n", DEVICE).replace(/node \{\nname: n3\n[^}]*\}\n/, "");
  assert.ok(after.includes(DEVICE) && !after.includes(WITNESS));
  writeFileSync(file, after);

  lab.startDaemon(node);
  const command = "mkdir -p /run/corosync-qdevice; setsid corosync-qdevice -f >/dev/null 2>&1 </dev/null &";
  lab.run("exec", node, "sh", "-c", command);
}

test("a real quorum device lets one of two nodes continue, and losing the device stops that node", {
  skip,
}, async (t) => {
  const lab = new CorosyncRing(3, "--no-pacemaker", "--token", "1000", "--token-coefficient", "0");
  const config = { transport: { name: "corosync" }, detectionTimeoutMs: 5_000, mainSilenceMs: 30_000 };
  const machines = machinesOf(lab);
  const cluster = await Cluster.create(t, { nodes: 2, machines, config });
  t.after(() => lab.remove());

  // All stop first, so that daemons with different node lists never meet.
  for (const machine of ["n1", "n2", WITNESS]) lab.killDaemon(machine);
  startWitness(lab);
  const [n1, n2] = cluster.nodes;
  assert.ok(n1 && n2);
  for (const { name } of cluster.nodes) useDevice(lab, name);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(n1, n2);
  const waitForReason = async (reason: RegExp): Promise<void> => {
    await cluster.until(`${reason}`, () => reason.test(cluster.status(n1)?.quorum.reason ?? "") || undefined);
  };
  await waitForReason(/^Quorum: 2 of 3 expected votes are here and 2 are needed/);
  await cluster.give(n1, configuration(cluster));
  await cluster.runs(n1, "app");

  const hasVote = "corosync-quorumtool -s | grep -q 'Total votes: *3'";
  lab.run("exec", n1.name, "sh", "-c", `for i in $(seq 600); do ${hasVote} && exit; sleep 0.1; done; exit 1`);
  lab.run("kill", n2.name);
  await cluster.powerOff(n2);
  await waitForReason(/^Quorum: 1 of 3 expected votes are here, 1 more from the quorum device,/);
  await cluster.runs(n1, "app", (on) => on === n1.name);

  lab.run("exec", WITNESS, "sh", "-c", "kill -KILL $(pidof corosync-qnetd)");
  await waitForReason(/^No quorum: 1 of 3/);
  await cluster.until("app stops", () => {
    const status = cluster.status(n1);
    return status !== undefined && runsOn(status.resources, "app") === undefined ? true : undefined;
  });

  startWitness(lab);
  await cluster.together(n1);
  await cluster.runs(n1, "app", (on) => on === n1.name);
});
