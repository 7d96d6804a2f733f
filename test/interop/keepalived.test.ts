// Runs a pair of the real keepalived through the failures of its checks, follows docs/topics/keepalived.md, and expects
// the same choices of Systole.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";
import { overlayMachines } from "../lab/machines/overlay.ts";
import { assertHealthy, followRecipe } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", { keepalived: "keepalived", ping: "iputils-ping" });

const ADDRESS = "192.0.2.100";

const configurationFile = (priority: number) => `vrrp_script slow {
  script "/usr/bin/test ! -e /run/slow"
  weight -20
}
vrrp_script broken {
  script "/usr/bin/test ! -e /run/broken"
  fall 2
}
vrrp_instance VI_1 {
  interface eth0
  virtual_router_id 51
  priority ${priority}
  version 3
  advert_int 0.3
  virtual_ipaddress {
    ${ADDRESS}/24
  }
  track_script {
    slow
    broken
  }
  notify "/etc/keepalived/notify 'a b'" nobody
  notify_master "/bin/sleep 60"
  notify_backup /bin/false
}
`;

const NOTIFY_SCRIPT = '#!/bin/sh\necho "$(id -un) $# $1 $2 $3 $4" >> /run/notified\n';

/**
 * Each step runs a script on a node. Then `holders` have the address, and `states` are the last notifications of n1 and
 * n2. Each step moves the address, so none can pass by the state before it.
 */
const STEPS = [
  { on: "n1", script: "touch /run/slow", holders: ["n2"], states: ["BACKUP", "MASTER"] },
  { on: "n2", script: "touch /run/slow", holders: ["n1"], states: ["MASTER", "BACKUP"] },
  { on: "n1", script: "touch /run/broken; rm /run/slow", holders: ["n2"], states: ["FAULT", "MASTER"] },
  { on: "n2", script: "touch /run/broken; rm /run/slow", holders: [], states: ["FAULT", "FAULT"] },
  { on: "n2", script: "rm /run/broken", holders: ["n2"], states: ["FAULT", "MASTER"] },
  { on: "n1", script: "rm /run/broken", holders: ["n1"], states: ["MASTER", "BACKUP"] },
];

async function expectHolders(cluster: Cluster, holders: readonly string[], what: string): Promise<void> {
  const holds = async (node: ClusterNode) =>
    (await cluster.sh(node, "ip address")).includes(ADDRESS) ? node.name : [];
  const current = async () => (await Promise.all(cluster.nodes.map(holds))).flat().join();
  await eventually(async () => (await current()) === holders.join(), `${what}: the address is on "${holders}"`);
}

async function expectStates(cluster: Cluster, states: readonly string[], what: string): Promise<void> {
  for (const [at, state] of states.entries()) {
    const last = async () => (await cluster.sh(cluster.node(`n${at + 1}`), "tail -1 /run/notified")).trim();
    await eventually(async () => (await last()) === `nobody 5 a b INSTANCE VI_1 ${state}`, `${what}: ${states}`);
  }
}

async function followSteps(cluster: Cluster, manager: string): Promise<void> {
  await expectHolders(cluster, ["n1"], manager);
  for (const { on, script, holders, states } of STEPS) {
    await cluster.sh(cluster.node(on), script);
    await expectHolders(cluster, holders, `${manager}, after "${script}" on ${on}`);
    await expectStates(cluster, states, manager);
  }
}

test("an imported keepalived.conf places the address as keepalived does, and fails over", { skip }, async (t) => {
  const config = { warnWithoutPriority: false };
  const cluster = await Cluster.create(t, {
    nodes: 2,
    networks: true,
    machines: overlayMachines,
    losesNodes: true,
    config,
  });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  writeFileSync(join(cluster.directory, "keepalived-n1.conf"), configurationFile(110));
  writeFileSync(join(cluster.directory, "keepalived-n2.conf"), configurationFile(100));
  writeFileSync(join(cluster.directory, "notify"), NOTIFY_SCRIPT);
  for (const node of cluster.nodes) {
    await cluster.sh(node, `install -D ${cluster.directory}/notify /etc/keepalived/notify`);
    await cluster.sh(node, "install -m 666 /dev/null /run/notified");
    const file = join(cluster.directory, `keepalived-${node.name}.conf`);
    await cluster.sh(node, `install -D -m 644 ${file} /etc/keepalived/keepalived.conf; keepalived --vrrp`);
  }
  await followSteps(cluster, "keepalived");

  await cluster.startAll();
  await cluster.sh(n1, "systole cluster unfenced on");
  for (const node of [n2, n1]) await cluster.sh(node, 'kill "$(cat /run/keepalived.pid)"');
  await expectHolders(cluster, [], "keepalived has stopped");
  await expectStates(cluster, ["STOP", "STOP"], "keepalived");
  // The machines of the lab share their host name.
  const adapt = (script: string) => `cd ${cluster.directory}; ${script.replace("--peer", "--node n1 --peer")}`;
  await followRecipe(cluster, "docs/topics/keepalived.md", adapt);
  await assertHealthy((script) => cluster.attempt(n1, script));
  await followSteps(cluster, "Systole");

  await cluster.sh(n1, "systole standby n1 --yes");
  await expectStates(cluster, ["STOP", "MASTER"], "in standby");
  await cluster.sh(n1, "systole online n1");
  await expectStates(cluster, ["MASTER", "BACKUP"], "after the standby");
  assert.deepEqual(
    cluster.watch.events.filter(({ code }) => /-failed|stray/.test(code)),
    [],
  );

  await cluster.powerOff(n1);
  await cluster.sh(n1, `ip address flush to ${ADDRESS}/32`);
  await expectHolders(cluster, ["n2"], "after a power cut");
  assert.match(await cluster.sh("client", `ping -nq -c 1 -w 20 ${ADDRESS}`), /1 received/);

  await cluster.sh(n2, "touch /run/broken");
  await expectHolders(cluster, [], "a node that is alone obeys its check");
});
