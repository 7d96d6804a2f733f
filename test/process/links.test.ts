// Tests real nodes on degraded networks: a link without its address, and a path that silently drops large packets.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readStatus } from "../../runtime/client/read-status.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";
import { runCommand } from "./in-process.ts";

const skip = requires("namespaces", { nft: "nftables" });

function runOn(cluster: Cluster, node: ClusterNode, command: string, input = ""): void {
  const [program = "", ...enter] = cluster.networks?.enter(node.id) ?? [];
  execFileSync(program, [...enter, ...command.split(" ")], { input });
}

/** Drops incoming packets of more than 1,280 bytes, before IP reassembly and without an ICMP message. */
function dropLargePackets(cluster: Cluster, node: ClusterNode): void {
  const chain = "chain large { type filter hook prerouting priority -500; meta length > 1280 drop; }";
  runOn(cluster, node, "nft -f -", `table inet mtu { ${chain}\n}\n`);
}

/** Each node makes an incompressible change of several kB, which must reach the others. */
async function largeChangesArrive(cluster: Cluster): Promise<void> {
  await cluster.together(...cluster.nodes);
  for (const node of cluster.nodes) {
    // The coordinator adds the nodes to the CIB after the view is established.
    await eventually(async () => {
      const reply = await cluster.client(node).call("cib-query", { section: "configuration" });
      return JSON.stringify(reply).includes(`"uname":"${node.name}"`);
    }, `${node.name} is configured`);

    const value = createHash("shake256", { outputLength: 4_000 }).update(node.name).digest("hex");
    const { code, err } = await runCommand(cluster, node, "attribute", "set", node.name, "note", value);
    assert.equal(code, 0, err);
    for (const other of cluster.nodes) {
      const hasIt = async () => JSON.stringify(await cluster.client(other).call("cib-query", {})).includes(value);
      await eventually(hasIt, `${other.name} has the change of ${node.name}`);
    }
  }
}

test("a node starts without the address of one link, shows the link as down, and uses it later", {
  skip,
}, async (t) => {
  const cluster = await Cluster.create(t, { networks: true, nodes: 2 });
  const [one, two] = cluster.nodes;
  assert.ok(one && two);
  const address = `${LINKS[0]}${two.id}`;
  runOn(cluster, two, `ip address del ${address}/24 dev link0`);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two);
  const isShownDown = async () =>
    (await readStatus(cluster.client(two))).problems?.some((text) => text.includes(address));
  await eventually(isShownDown, "the link is down");
  runOn(cluster, two, `ip address add ${address}/24 dev link0`);
  await eventually(async () => !(await isShownDown()), "the link is up");

  // Unplug the other link, so that only the late one is left.
  cluster.networks?.cable(two.id, 1, false);
  await largeChangesArrive(cluster);
});

test("udp works with a path MTU of 1,280, over IPv6, whose headers are the larger ones", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true, nodes: 2 });
  const nodes = cluster.nodes.map(({ id, name }) => ({
    id,
    name,
    links: [{ address: `fd00::${id}`, port: cluster.port }],
  }));
  for (const node of cluster.nodes) {
    runOn(cluster, node, `ip address add fd00::${node.id}/64 dev link0 nodad`);
    dropLargePackets(cluster, node);
    cluster.configure(node, { nodes });
    cluster.start(node);
  }
  await largeChangesArrive(cluster);
});

test("heartbeat works with a path MTU of 1,280, with the longest names", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true, nodes: 2, prefix: "n".repeat(62) });
  const files = { haCf: join(cluster.directory, "ha.cf"), authkeys: join(cluster.directory, "authkeys") };
  const names = cluster.nodes.map(({ name }) => name).join(" ");
  writeFileSync(files.haCf, `udpport ${cluster.port}\nbcast link0 link1\nnode ${names}\n`);
  writeFileSync(files.authkeys, "auth 1\n1 sha1 secret\n", { mode: 0o600 });
  for (const node of cluster.nodes) {
    dropLargePackets(cluster, node);
    cluster.configure(node, { transport: { name: "heartbeat", parameters: files } });
    cluster.start(node);
  }
  await largeChangesArrive(cluster);
});
