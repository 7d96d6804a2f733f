// Tests a copy of a member's disk that is started beside the original, on a machine with the same addresses.

import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, configuration, PROGRAM } from "../lab/cluster.ts";
import { Machine } from "../lab/machine.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";

/** Copies the files of n1 to a third machine, which gets the addresses of n1. */
async function copyOfFirst(cluster: Cluster): Promise<Machine> {
  const original = cluster.node("n1");
  const directory = join(cluster.directory, "copy");
  const [configPath, socketPath] = [join(directory, "node.json"), join(directory, "control.sock")];
  const node = { id: 3, name: "n1", directory, configPath, socketPath, logPath: join(directory, "log") };
  cpSync(join(original.directory, "state"), join(directory, "state"), { recursive: true });
  rmSync(join(directory, "state", "lock"));
  cluster.configure(node);

  cluster.networks?.add(node.id);
  const copy = new Machine(node, cluster.networks);
  cluster.others.push(copy);
  for (const [link, subnet] of LINKS.entries()) {
    const device = `link${link}`;
    await cluster.sh(node, `ip address flush dev ${device}; ip address add ${subnet}1/24 dev ${device}`);
    // The copy knows its peer already, as it may know its router, so no ARP request draws the replies to it.
    const hardware = await cluster.sh(cluster.node("n2"), `cat /sys/class/net/${device}/address`);
    await cluster.sh(node, `ip neighbour add ${subnet}2 lladdr ${hardware.trim()} dev ${device}`);
  }
  return copy;
}

test("a copy is kept out and named, and joins once the original is off", {
  skip: requires("namespaces"),
}, async (t) => {
  // In this mode, the copy of n1 would have quorum alone.
  const cluster = await Cluster.create(t, { nodes: 2, networks: true, config: { quorum: { autoTieBreaker: true } } });
  const [one, two] = [cluster.node("n1"), cluster.node("n2")];
  await cluster.startAll();
  const constraints = '<rsc_location id="home" rsc="app" node="n1" score="100"/>';
  await cluster.give(one, configuration(cluster, { constraints, options: { "dc-deadtime": "1s" } }));
  await cluster.runs(two, "app", (on) => on === "n1");
  const since = cluster.watch.events.length;

  const copy = await copyOfFirst(cluster);
  const startCopy = () => copy.start([process.execPath, PROGRAM, "node", copy.node.configPath]);
  startCopy();
  await cluster.event("the copy is found", since, { code: "node-copied" });

  assert.equal(await copy.ended(), 78);
  assert.match(copy.log(), /copy-refused/);
  assert.doesNotMatch(copy.log(100), /"view"/, "it has never acted alone");
  assert.match((await cluster.systole(copy.node, "status")).err, /copy of node n1/);
  const isNamed = ({ name, isCopied }: { name: string; isCopied?: boolean }) => name === "n1" && isCopied === true;
  assert.ok((await cluster.client(two).call("status", {})).transport.peers.some(isNamed));
  await cluster.until("the original knows of its copy", (reports) =>
    reports.find(({ node, report }) => node.name === "n1" && report.transport.peers.some((peer) => peer.isCopied)),
  );
  const disturbances = ["view", "peer-silent", "peer-restarted", "fenced", "start", "stop"];
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => disturbances.includes(code)),
    [],
  );

  cluster.signal(one, "SIGTERM");
  assert.equal(await cluster.ended(one), 0);
  for (const link of LINKS.keys()) cluster.networks?.cable(one.id, link, false);
  startCopy();
  await cluster.runs(two, "app", (on) => on === "n1");
  assert.ok(cluster.machine(two).isRunning);
});
