// Tests that a virtual IP is removed from a member and from a remote node, and that clients return to its holder. The
// monitor runs once an hour, so only an event can have caused that.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { attempt, outputOf } from "../lab/command.ts";
import { configuration } from "../lab/configuration.ts";
import type { Machine } from "../lab/machine.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces");

const WRONG_HARDWARE = "02:00:00:00:99:99";

async function sh(machine: Machine, script: string): Promise<string> {
  return outputOf(await attempt([...machine.enter(), "sh", "-ec", script]), script);
}

test("a stray virtual IP is removed without a restart, and its holder announces it", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, networks: true });
  const remotes = await RemoteNodes.create(cluster);
  const n1 = cluster.node("n1");
  for (const { id } of [...cluster.nodes, ...remotes.nodes]) cluster.networks?.addServiceLink(id);
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections() }));
  await remotes.joinAll(n1);
  await cluster.sh(
    n1,
    'systole resource create vip ip-address --param "address=192.0.2.10/24 2001:db8::10/64" --monitor 1h --wait',
  );

  const rounds = [
    { holder: "n1", standby: remotes.machine({ name: "r1" }) },
    { holder: "r1", standby: cluster.machine(cluster.node("n2")) },
  ];
  for (const { holder, standby } of rounds) {
    await cluster.sh(n1, `systole resource move vip ${holder} --wait`);
    await cluster.runs(n1, "vip", (on) => on === holder);
    const since = cluster.watch.events.length;

    for (const address of ["2001:db8::10", "192.0.2.10"]) {
      await cluster.sh("client", `ip neighbour replace ${address} dev lan lladdr ${WRONG_HARDWARE} nud stale`);
      await sh(standby, `ip address add ${address} dev lo; ip address add ${address} dev eth0`);

      const isRemoved = async () => !(await sh(standby, "ip address show dev eth0")).includes(`${address}/`);
      const isAnnounced = async () => !(await cluster.sh("client", "ip neighbour")).includes(WRONG_HARDWARE);
      await eventually(isRemoved, `${address} is removed beside ${holder}`);
      await eventually(isAnnounced, `${holder} announces ${address}`);
      await sh(standby, `ip address del ${address} dev lo`);
    }

    await cluster.event("the warning", since, { code: "stray-address", node: standby.node.name });
    assert.deepEqual(
      cluster.watch.events.slice(since).filter(({ code }) => /^stop|fail/.test(code)),
      [],
    );
  }
});
