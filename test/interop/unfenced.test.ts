// Tests the unfenced mode with two real nodes and a neighbour on their network: a power cut, a cold start alone, and a
// partition that heals.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, pairs } from "../lab/cluster.ts";
import { overlayMachines } from "../lab/machines/overlay.ts";
import { requires } from "../lab/requires.ts";

const ADDRESSES = ["192.0.2.100", "2001:db8::100"] as const;

/** Without monitors, neither agent announces its address again by itself. */
const CONFIGURATION = `<configuration><crm_config><cluster_property_set id="options">${pairs("o", { "stonith-enabled": "false" })}</cluster_property_set></crm_config>
<nodes/><resources><group id="site">
<primitive id="four" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="four-i">${pairs("four", { ip: ADDRESSES[0], cidr_netmask: "24", nic: "eth0", arp_bg: "false", arp_count: "1" })}</instance_attributes></primitive>
<primitive id="six" class="ocf" provider="systole" type="ip-address"><instance_attributes id="six-i">${pairs("six", { address: `${ADDRESSES[1]}/64`, device: "eth0" })}</instance_attributes></primitive>
</group></resources><constraints><rsc_location id="home" rsc="site" node="n1" score="50"/></constraints></configuration>`;

/**
 * Waits until the neighbour's cache names the node for both addresses, and then pings them. The neighbour sends nothing
 * before, so only an announcement can have updated its cache.
 */
async function expectServedBy(cluster: Cluster, node: ClusterNode): Promise<void> {
  const hardware = /link\/ether (\S+)/.exec(await cluster.sh(node, "ip link show eth0"))?.[1] ?? assert.fail("no eth0");
  for (const address of ADDRESSES) {
    const isLearned = async () => (await cluster.sh("client", `ip neighbour show ${address}`)).includes(hardware);
    await eventually(isLearned, `the neighbour has ${node.name} for ${address}`);
    await cluster.sh("client", `ping -nq -c 1 -w 20 ${address}`);
  }
}

/**
 * The neighbour forgets nothing and asks nobody, as a router with a long timeout. A spare port keeps its carrier while
 * both nodes are off.
 */
const PASSIVE_NEIGHBOUR = `ip link add name spare up master lan type veth peer name spare-end; ip link set spare-end up
for version in 4 6; do sysctl -qw net.ipv$version.neigh.lan.delay_first_probe_time=3600; done
sysctl -qw net.ipv4.neigh.lan.locktime=0
for address in ${ADDRESSES.join(" ")}; do ip neighbour replace $address lladdr 02:00:00:00:00:01 dev lan nud stale; done`;

async function cutPower(cluster: Cluster, node: ClusterNode): Promise<void> {
  await cluster.powerOff(node);
  await cluster.sh(node, `ip address flush to ${ADDRESSES[0]}/32; ip address flush to ${ADDRESSES[1]}/128`);
}

/** Plugs or unplugs both cluster links of n2. */
function connect(cluster: Cluster, isConnected: boolean): void {
  for (const link of [0, 1]) cluster.networks?.cable(2, link, isConnected);
}

const skip = requires("namespaces", "overlays", {
  "/usr/lib/ocf/resource.d/heartbeat/IPaddr2": "resource-agents",
  ping: "iputils-ping",
});

test("two unfenced nodes fail over, start alone, and converge after a partition", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, networks: true, machines: overlayMachines, losesNodes: true });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  await cluster.sh("client", PASSIVE_NEIGHBOUR);
  await cluster.startAll();
  await cluster.give(n1, CONFIGURATION);
  await cluster.sh(n1, "systole cluster unfenced on");
  await expectServedBy(cluster, n1);

  await t.test("a power cut", async () => {
    await cutPower(cluster, n1);
    await expectServedBy(cluster, n2);
    assert.equal(cluster.status(n2)?.quorum.unfenced, true);
  });

  await t.test("a cold start alone", async () => {
    await cutPower(cluster, n2);
    cluster.start(n1);
    await expectServedBy(cluster, n1);
    cluster.start(n2);
    await cluster.together(n1, n2);
    await cluster.runs(n1, "six", (on) => on === "n1");
  });

  await t.test("a partition, with a change on each side", async () => {
    const since = cluster.watch.events.length;
    connect(cluster, false);
    await expectServedBy(cluster, n2);

    const refused = await cluster.attempt(n2, "systole property set batch-limit 22 --json");
    assert.match(refused.out + refused.err, /"no-quorum"/);
    await cluster.sh(n2, "systole property set batch-limit 22 --accept-loss");
    await cluster.until("n1 is alone", () => cluster.status(n1)?.quorum.unfenced);
    await cluster.sh(n1, "systole property set batch-limit 11 --accept-loss");

    connect(cluster, true);
    await cluster.together(n1, n2);
    await eventually(async () => !/192\.0\.2\.100|db8::100/.test(await cluster.sh(n2, "ip address")), "n2 has stopped");
    await expectServedBy(cluster, n1);
    const stops = cluster.watch.events.slice(since).filter(({ node, text }) => node === "n1" && /\bstop/.test(text));
    assert.deepEqual(stops, []);

    assert.match(await cluster.sh(n2, "systole property get batch-limit"), /11/);
    await cluster.event("the loss is named", since, { code: "changes-discarded" });
    const store = join(n2.directory, "state", "cib");
    const kept = readdirSync(store).filter((name) => name.startsWith("discarded-"));
    assert.match(readFileSync(join(store, kept[0] ?? ""), "utf8"), /name="batch-limit" value="22"/);
  });
});
