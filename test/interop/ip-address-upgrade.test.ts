// Tests a virtual IP during an upgrade from 0.4.0, whose agent runs programs, and the announcement when a node returns.
// The monitor runs once an hour, so only an event can cause an announcement.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ANNOUNCE_AFTER_MS } from "../../runtime/node/address-announcer.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { releaseMissing, releaseProgram } from "../releases.ts";

const skip =
  releaseMissing("ab93ead") || requires("namespaces", { arping: "iputils-arping", nft: "nftables", sysctl: "procps" });

const COUNTER = `add table arp heard; add chain arp heard in { type filter hook input priority 0; }
  add rule arp heard in arp saddr ip 192.0.2.10 arp daddr ip 192.0.2.10 counter`;
const PLUGIN = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "links", summary: "Reads the interfaces", parameters: Type.Object({}), permissions: { network: ["read *"] },
  monitor: async () => "stopped", async start() {}, async stop() {},
});`;

test("an address that 0.4.0 has started is monitored, stopped and announced after an upgrade", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true });
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const restart = async (node: ClusterNode, command: string, meanwhile = async () => {}) => {
    await cluster.sh(node, command);
    await cluster.ended(node);
    await meanwhile();
    cluster.start(node);
    await cluster.together(...cluster.nodes);
  };
  const addPlugin = async () => (await cluster.systole(n1, "plugin", "add", "./links.ts", "--yes", "--json")).out;
  const routes = () => cluster.sh(n1, "ip -4 route show dev eth0; ip -6 route show 2001:db8:9::/64");
  for (const { id } of cluster.nodes) cluster.networks?.addServiceLink(id);
  writeFileSync(join(cluster.directory, "links.ts"), PLUGIN);

  await cluster.sh(n1, "ip route add default via 192.0.2.254 src 192.0.2.1 proto dhcp metric 100");
  await cluster.sh(n1, "ip route add 2001:db8:9::/64 dev eth0 src 2001:db8::1");
  const before = await routes();
  await cluster.startAll(releaseProgram("ab93ead"));
  await cluster.give(n1, configuration(cluster, { resources: "" }));
  const parameters = '--param "address=192.0.2.10/24 2001:db8::10/64" --param source=true';
  await cluster.sh(n1, `systole resource create vip ip-address ${parameters} --monitor 1h --on n1,n2 --wait`);
  assert.match(await routes(), /^default.*src 192\.0\.2\.10 /);

  const since = cluster.watch.events.length;
  await restart(n1, "systole stop --keep-services");
  await cluster.sh(n1, "systole resource start vip --wait");
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => /^stop-done|-failed/.test(code)),
    [],
  );
  assert.match(await addPlugin(), /"node-too-old"/);

  await cluster.sh(n1, "systole resource move vip n2 --wait");
  assert.equal(await routes(), before);
  await restart(n2, "systole stop --keep-services");

  await restart(n3, "systole stop", async () => {
    await cluster.sh("client", `nft '${COUNTER}'`);
  });
  // Of the announcements for the return of n2, the first was sent before the count began.
  const announcements = async () =>
    Number(/packets (\d+)/.exec(await cluster.sh("client", "nft list table arp heard"))?.[1]);
  await eventually(async () => (await announcements()) >= ANNOUNCE_AFTER_MS.length, "n2 announces");
  assert.doesNotMatch(await addPlugin(), /"error"/);
});
