// Tests nodes whose machine is not ready when they start: its address or its time comes later.
//
// A blank node has lost its state directory. Its peers drop its datagrams with the code "old-life" while its
// incarnation, which comes from its clock, is lower than the one that they know.

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, WAIT_MS } from "../lab/cluster.ts";
import { prefixedMachines } from "../lab/machine.ts";
import { requires } from "../lab/requires.ts";

const PATIENCE = { timeoutMs: WAIT_MS };

test("a node waits for its address", { skip: requires("namespaces") }, async (t) => {
  // The script adds the address when the test creates the file.
  const script =
    'ip link set lo up; (until [ -e "$0" ]; do sleep 0.1; done; ip address add 192.0.2.1 dev lo) & exec "$@"';
  const machines = prefixedMachines(({ directory }) => ["unshare", "--net", "sh", "-c", script, join(directory, "up")]);
  const cluster = await Cluster.create(t, { nodes: 1, machines });
  const node = cluster.node("n1");
  cluster.configure(node, { nodes: [{ id: 1, name: "n1", links: [{ address: "192.0.2.1", port: 7000 }] }] });

  cluster.start(node);
  await eventually(() => cluster.log(node).includes("address-missing"), "it says what it waits for", PATIENCE);
  writeFileSync(join(node.directory, "up"), "");

  await cluster.together(node);
});

/** Returns an environment in which a node's clock shows 1970 until `set` is called. */
function unsetClock({ directory }: Cluster) {
  const [clock, isSet] = [join(directory, "clock.cjs"), join(directory, "set")];
  const behind = `require("fs").existsSync(${JSON.stringify(isSet)}) ? 0 : ${Date.now()}`;
  writeFileSync(clock, `const { now } = Date; Date.now = () => now() - (${behind});`);
  return { environment: { NODE_OPTIONS: `--require=${clock}` }, set: () => writeFileSync(isSet, "") };
}

test("a blank node that has started in 1970 joins when its clock is set", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const two = cluster.node("n2");
  const clock = unsetClock(cluster);
  await cluster.startAll();
  await cluster.powerOff(two);
  rmSync(join(two.directory, "state"), { recursive: true });

  cluster.start(two, clock.environment);
  await cluster.event("its datagrams are dropped", 0, { code: "old-life" });
  clock.set();

  await cluster.together(...cluster.nodes);
});

test("a blank node from 1970 joins and runs services although all its peers have restarted", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two, three] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const clock = unsetClock(cluster);
  await cluster.startAll();
  const constraints = '<rsc_location id="home" rsc="app" node="n2" score="100"/>';
  await cluster.give(one, configuration(cluster, { constraints, options: { "dc-deadtime": "1s" } }));
  await cluster.runs(one, "app", (on) => on === "n2");

  // The peers fence the incarnation that their disks name, which they have never heard.
  for (const node of cluster.nodes) cluster.signal(node, "SIGSTOP");
  for (const node of cluster.nodes) await cluster.powerOff(node);
  for (const node of [one, three]) cluster.start(node);
  await cluster.together(one, three);
  await cluster.runs(one, "app", (on) => on !== "n2");

  rmSync(join(two.directory, "state"), { recursive: true });
  cluster.start(two, clock.environment);
  await cluster.event("its datagrams are dropped", 0, { code: "old-life" });
  clock.set();

  await cluster.runs(one, "app", (on) => on === "n2");
});
