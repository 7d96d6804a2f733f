// Tests nodes whose machine is not ready when they start: its address or its time comes later.

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, WAIT_MS } from "../lab/cluster.ts";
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

test("a blank node that has started in 1970 joins when its clock is set", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const two = cluster.node("n2");
  const [clock, isSet] = [join(cluster.directory, "clock.cjs"), join(cluster.directory, "set")];
  const behind = `require("fs").existsSync(${JSON.stringify(isSet)}) ? 0 : ${Date.now()}`;
  writeFileSync(clock, `const { now } = Date; Date.now = () => now() - (${behind});`);
  await cluster.startAll();
  await cluster.powerOff(two);
  rmSync(join(two.directory, "state"), { recursive: true });

  cluster.start(two, { NODE_OPTIONS: `--require=${clock}` });
  await cluster.event("its datagrams are dropped", 0, { code: "old-life" });
  writeFileSync(isSet, "");

  await cluster.together(...cluster.nodes);
});
