// Tests sd_notify with a real systemd: readiness, status, reload and watchdog. The unit of earlier releases, which has
// no notifications, keeps working.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, type ClusterOptions, configuration, processesOf } from "../lab/cluster.ts";
import type { Machines } from "../lab/machine.ts";
import { SYSTEMD, type SystemdMachine, systemdMachines, UNIT } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD);

/** From docs/start/setup.md of release 0.1.0. */
const EARLIER_UNIT = `[Unit]
Description=Systole cluster node
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
ExecStart=/usr/bin/node /opt/systole/dist/systole.mjs node /etc/systole/node.json
Restart=on-failure
RestartSec=2
RestartPreventExitStatus=64 65 77 78
KillMode=process
TimeoutStopSec=21min
OOMPolicy=continue
TasksMax=infinity
CPUSchedulingPolicy=rr
CPUSchedulingPriority=10

[Install]
WantedBy=multi-user.target
`;

async function begin(t: TestContext, machines: Machines<SystemdMachine>, options: ClusterOptions = {}) {
  const cluster = await Cluster.create(t, { networks: true, ...options, machines });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  return cluster;
}

test("systemd receives a node's readiness and status", { skip }, async (t) => {
  const machines = systemdMachines((node) =>
    node.name === "n3" ? EARLIER_UNIT.replace("KillMode=process\n", "") : UNIT,
  );
  const cluster = await begin(t, machines);
  const [one, , three] = cluster.nodes;
  assert.ok(one && three);
  const show = (node: ClusterNode, property: string) =>
    cluster.machine(node).run("systemctl", "show", "--value", `--property=${property}`, "systole");
  const waitForStatus = (node: ClusterNode, status: string) =>
    cluster.until(`systemd says of ${node.name}: ${status}`, () =>
      show(node, "StatusText") === status ? true : undefined,
    );

  await waitForStatus(one, "member, 3 of 3 nodes, quorum");
  assert.equal(show(one, "ActiveState"), "active");
  assert.deepEqual([show(three, "ActiveState"), show(three, "StatusText")], ["active", ""]);
  cluster.machine(one).run("systemctl", "reload", "systole");
  await eventually(() => cluster.log(one).includes("SIGHUP: the log file"), "the node receives the reload");
  await waitForStatus(one, "member, 3 of 3 nodes, quorum");
  assert.equal(show(one, "ActiveState"), "active");

  const { out } = await cluster.systole(one, "doctor", "--json");
  assert.match(out, /"node":"n3","topic":"limits","text":"The unit systole.service has KillMode=control-group/);
  assert.match(out, /"node":"n3","topic":"limits","text":"[^"]*After=remote-fs.target corosync.service/);
  assert.doesNotMatch(out, /"node":"n[12]","topic":"limits"/);

  cluster.machine(three).run("systemctl", "stop", "systole");
  await waitForStatus(one, "member, 2 of 3 nodes, quorum");
  cluster.machine(one).run("systemctl", "stop", "systole");
  assert.deepEqual([show(one, "ActiveState"), show(one, "Result")], ["inactive", "success"]);
});

test("systemd restarts a hung node, and its services keep running", { skip }, async (t) => {
  const machines = systemdMachines(() => UNIT.replace(/^WatchdogSec=.*$/m, "WatchdogSec=1"));
  const cluster = await begin(t, machines, { nodes: 1, config: { detectionTimeoutMs: 800 } });
  const [one] = cluster.nodes;
  assert.ok(one);
  await cluster.give(one, configuration(cluster, { options: { "stonith-enabled": "false" }, fencing: "" }));
  await cluster.runs(one, "app");
  const [service] = await processesOf(cluster, one, "sleep");
  assert.ok(service);
  const show = (property: string) =>
    cluster.machine(one).run("systemctl", "show", "--value", `--property=${property}`, "systole");
  assert.equal(show("NRestarts"), "0", "a shorter limit than the node needs does not count");
  // The other nodes replace a silent node within 9 + 0.8 s. The node sets a longer watchdog timeout, whatever the unit
  // says.
  assert.equal(show("WatchdogUSec"), "19.600000s");

  cluster.machine(one).run("kill", "-STOP", show("MainPID"));
  await cluster.until("systemd starts the node again", () => (show("NRestarts") === "1" ? true : undefined));
  await cluster.together(one);
  await cluster.runs(one, "app");
  assert.deepEqual(await processesOf(cluster, one, "sleep"), [service], "the same process");
});
