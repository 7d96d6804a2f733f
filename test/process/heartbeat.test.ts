// Tests three real nodes on the heartbeat backend without a Heartbeat daemon: they form a cluster, run a service and
// fail over.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, configuration } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces");

test("nodes on the heartbeat backend alone run a service, and fail over", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true, losesNodes: true });
  const files = { haCf: join(cluster.directory, "ha.cf"), authkeys: join(cluster.directory, "authkeys") };
  const haCf = [
    `udpport ${cluster.port}`,
    "keepalive 200ms",
    "deadtime 2",
    "bcast link0",
    "mcast link1 239.0.0.7 694 1 0",
  ];
  writeFileSync(files.haCf, [...haCf, `node ${cluster.nodes.map(({ name }) => name).join(" ")}`, ""].join("\n"));
  writeFileSync(files.authkeys, "auth 1\n1 sha1 secret\n", { mode: 0o600 });
  for (const node of cluster.nodes) {
    cluster.configure(node, { transport: { name: "heartbeat", parameters: files } });
    cluster.start(node);
  }
  const [first] = cluster.nodes;
  if (first === undefined) throw new Error("no nodes");
  await cluster.together(...cluster.nodes);
  await cluster.give(first, configuration(cluster));
  const on = cluster.node(await cluster.runs(first, "app"));
  const left = cluster.nodes.filter((node) => node !== on);
  const [witness] = left;
  if (witness === undefined) throw new Error("nobody is left");

  await cluster.powerOff(on);
  await cluster.together(...left);
  await cluster.runs(witness, "app", (name) => name !== on.name);
});
