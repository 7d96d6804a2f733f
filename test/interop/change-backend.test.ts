// Switches a running cluster between backends, with real daemons. Each service keeps its process, and no node is
// fenced.

import { test } from "node:test";
import { Cluster } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing, machinesOf } from "../lab/testbed.ts";
import { begin, changeBackend } from "../process/change-backend.ts";
import { ADDRESSES, HEARTBEAT, HeartbeatLab } from "./heartbeat-lab.ts";

const PORT = 7_001;
const quorum = { twoNode: true };

test("switches from heartbeat to udp, next to a real Heartbeat daemon", { skip: requires(...HEARTBEAT) }, async (t) => {
  const names = ["ts1", "ts2"] as const;
  const lab = new HeartbeatLab(t, 1, names, "--media", "bcast");
  const nodes = names.map((name, index) => ({
    id: index + 1,
    name,
    links: [{ address: ADDRESSES[name], port: PORT }],
  }));
  const cluster = await Cluster.create(t, {
    nodes: nodes.length,
    prefix: "ts",
    machines: machinesOf(lab),
    config: { nodes, quorum, transport: { name: "heartbeat", parameters: lab.files("n1") } },
  });
  await begin(cluster);
  for (const { name } of cluster.nodes) lab.sees("n1", name, "active");
  await changeBackend(cluster, () => ({ transport: { name: "udp" } }));
  for (const { name } of cluster.nodes) lab.sees("n1", name, "dead");
});

test("switches from udp to corosync and back", { skip: requires(...COROSYNC) }, async (t) => {
  const lab = new CorosyncRing(2, "--no-pacemaker");
  t.after(() => lab.remove());
  const nodes = [1, 2].map((id) => ({ id, name: `n${id}`, links: [{ address: `10.77.0.${id}`, port: PORT }] }));
  const machines = machinesOf(lab);
  const cluster = await Cluster.create(t, { nodes: nodes.length, machines, config: { nodes, quorum } });
  await begin(cluster);
  await changeBackend(cluster, () => ({ transport: { name: "corosync" }, detectionTimeoutMs: 10_000 }));
  await changeBackend(cluster, () => ({}));
});
