// Tests systemd units as resources, on nodes that are units themselves, as documented. Only the cluster monitors,
// restarts and moves them; they stop in its order at shutdown; and systemd's refusals are explained.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, pairs } from "../lab/cluster.ts";
import { SYSTEMD, type SystemdMachine, systemdMachines } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD);

const operations = (id: string, stop = "60s") =>
  `<operations><op id="${id}-monitor" name="monitor" interval="5s" timeout="60s"/><op id="${id}-start" name="start" interval="0" timeout="180s"/><op id="${id}-stop" name="stop" interval="0" timeout="${stop}"/></operations>`;

/** Meta attributes with which a resource is tried once on each node. */
const once = (id: string) =>
  `<meta_attributes id="${id}-m">${pairs(`${id}-m`, { "migration-threshold": "1" })}</meta_attributes>`;

/** A unit as a resource of class `systemd`. */
const unit = (id: string, meta = "") =>
  `<primitive id="${id}" class="systemd" type="${id}">${meta}${operations(id)}</primitive>`;

/** A unit as a resource of the agent `systemd-unit`. */
const agent = (id: string, name: string, { stop = "60s", meta = "" } = {}) =>
  `<primitive id="${id}" class="ocf" provider="systole" type="systemd-unit">${meta}<instance_attributes id="${id}-i">${pairs(id, { unit: name })}</instance_attributes>${operations(id, stop)}</primitive>`;

/** Machines with these units, and the cluster's nodes in them. */
async function begin(
  t: TestContext,
  units: (node: ClusterNode) => Readonly<Record<string, string>>,
  resources: string,
  constraints: string,
  { nodes = 3 } = {},
): Promise<{ readonly cluster: Cluster<SystemdMachine>; readonly witness: ClusterNode }> {
  const machines = systemdMachines();
  const cluster = await Cluster.create(t, { nodes, networks: true, machines });
  for (const node of cluster.nodes) {
    for (const [name, text] of Object.entries(units(node))) cluster.machine(node).unit(name, text);
    cluster.start(node);
  }
  await cluster.together(...cluster.nodes);
  const witness = cluster.nodes.at(-1);
  assert.ok(witness);
  const fencing = `<primitive id="power" class="stonith" type="systole:dummy"><instance_attributes id="power-i">${pairs("power", { directory: cluster.directory })}</instance_attributes></primitive>`;
  await cluster.give(witness, configuration(cluster, { fencing, resources, constraints }));
  return { cluster, witness };
}

test("systemd units are monitored, restarted, moved, and stopped in the cluster's order", { skip }, async (t) => {
  const service = (node: ClusterNode, more = "") =>
    `[Service]\nExecStart=/bin/sleep infinity\nRestart=always\nExecStop=/bin/sh -c 'systemctl is-active db.service >> ${node.directory}/%p-ends'\n${more}`;
  const { cluster, witness } = await begin(
    t,
    (node) => ({ "db.service": service(node), "app@.service": service(node) }),
    // Only an event can trigger a monitor.
    `<group id="shop">${unit("db")}${agent("app", "app@one.service")}</group>`.replaceAll('"5s"', '"1h"'),
    `<rsc_location id="first" rsc="shop" node="n1" score="50"/>`,
  );
  const [one, two] = cluster.nodes;
  assert.ok(one && two);
  // "RESTARTS STATE", where RESTARTS counts those by systemd.
  const stateOn = (node: ClusterNode, name: string) =>
    cluster
      .machine(node)
      .run("systemctl", "show", "--value", "--property=ActiveState,NRestarts", name)
      .replace(/\s+/g, " ");
  await cluster.runs(witness, "app", (on) => on === "n1");
  for (const name of ["db", "app@one"])
    assert.deepEqual([stateOn(one, name), stateOn(two, name)], ["0 active", "0 inactive"], name);

  for (const [id, name] of [
    ["db", "db"],
    ["app", "app@one"],
  ] as const) {
    const since = cluster.watch.events.length;
    cluster.machine(one).run("systemctl", "kill", "--signal=SIGKILL", name);
    await cluster.event(`${id} again`, since, ({ code, resource }) => code === "start-done" && resource === id);
    await cluster.runs(witness, "app", (on) => on === "n1");
    assert.equal(stateOn(one, name), "0 active", "the cluster has restarted it, and systemd has not");
  }

  await cluster.powerOff(one);
  await cluster.runs(witness, "app", (on) => on !== "n1");
  cluster.start(one);
  await cluster.together(...cluster.nodes);
  await cluster.runs(witness, "app", (on) => on === "n1");

  // As at the start of a shutdown, systemd tries to stop everything at once.
  const since = cluster.watch.events.length;
  cluster.machine(one).run("systemctl", "start", "--job-mode=replace-irreversibly", "shutdown.target");
  await cluster.runs(witness, "app", (on) => on !== "n1");
  const ends = (name: string) =>
    readFileSync(join(one.directory, `${name}-ends`), "utf8")
      .trim()
      .split("\n")
      .at(-1);
  assert.equal(ends("app"), "active", "db ran until app had stopped");
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => /fail|fence/.test(code)),
    [],
  );
});

const CAUSE = /has failed \(exit-code\).*exit code 3/;

/**
 * Units that systemd refuses or cannot keep running. Each row has a name, the unit file (empty: masked; undefined:
 * absent), and the expected messages from the class (resource c-NAME) and from the agent (resource a-NAME).
 */
const REFUSED = [
  ["masked", "", /systemctl unmask c-masked\.service/, /systemctl unmask a-masked\.service/],
  ["absent", undefined, /This node has no unit c-absent/, /This node has no unit a-absent/],
  ["broken", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'exit 3'", CAUSE, CAUSE],
  [
    "endless",
    "[Unit]\nRefuseManualStop=yes\n[Service]\nExecStart=/bin/sleep 999",
    /RefuseManualStop/,
    /RefuseManualStop/,
  ],
  ["unmet", "[Unit]\nConditionPathExists=/none\n[Service]\nExecStart=/bin/sleep 9", /not running/, /a condition/],
] as const;

test("systemd's refusals are explained; a slow start is awaited, and a hung stop is killed", {
  skip,
}, async (t) => {
  const ready = (node: ClusterNode) => join(node.directory, "ready");
  const units = (node: ClusterNode) => ({
    ...Object.fromEntries(
      REFUSED.flatMap(([name, text]) =>
        text === undefined ? [] : ["a", "c"].map((kind) => [`${kind}-${name}.service`, text]),
      ),
    ),
    "slow.service": `[Service]\nType=notify\nNotifyAccess=all\nExecStart=/bin/sh -c 'until [ -e ${ready(node)} ]; do sleep 1; done; systemd-notify --ready; exec sleep infinity'\n`,
    "parent.service": `[Service]\nKillMode=process\nExecStart=/bin/sh -c 'sleep 4711 & wait'\n`,
    "deaf.service": `[Service]\nTimeoutStopSec=infinity\nExecStart=/bin/sh -c 'trap "" TERM; while :; do sleep 1; done'\n`,
  });
  const refused = REFUSED.map(([name]) => {
    const [byClass, byAgent] = [`c-${name}`, `a-${name}`];
    return unit(byClass, once(byClass)) + agent(byAgent, `${byAgent}.service`, { meta: once(byAgent) });
  });
  const { cluster, witness } = await begin(
    ...([
      t,
      units,
      `${refused.join("")}${unit("slow")}${agent("parent", "parent.service")}${agent("deaf", "deaf.service", { stop: "30s" })}`,
    ] as const),
    `<rsc_location id="home" rsc="slow" node="n1" score="50"/><rsc_location id="deafs" rsc="deaf" node="n2" score="50"/>`,
    { nodes: 2 },
  );
  // The unit `deaf` ignores SIGTERM. Its slow stop runs concurrently with the rest of the test.
  const deaf = cluster.node("n2");
  await cluster.event("deaf runs", 0, ({ code, resource }) => code === "start-done" && resource === "deaf");
  cluster.machine(deaf).unit("deaf.service", "");
  const since = cluster.watch.events.length;
  const stopped = cluster.systole(witness, "resource", "stop", "deaf");

  for (const [name, , byClass, byAgent] of REFUSED) {
    const waitForMessage = (id: string, pattern: RegExp) =>
      cluster.event(`${id} says why`, 0, ({ resource, text }) => resource === id && pattern.test(text));
    await Promise.all([waitForMessage(`c-${name}`, byClass), waitForMessage(`a-${name}`, byAgent)]);
  }

  await cluster.event("slow starts", 0, ({ code, resource }) => code === "start" && resource === "slow");
  const slowState = () =>
    cluster.machine(cluster.node("n1")).run("systemctl", "show", "--value", "--property=ActiveState", "slow");
  await eventually(() => slowState() === "activating", "slow is activating", { state: slowState });
  assert.ok(!cluster.watch.events.some(({ code, resource }) => code === "start-done" && resource === "slow"));
  for (const node of cluster.nodes) writeFileSync(ready(node), "");
  await cluster.runs(witness, "slow", (on) => on === "n1");

  const children = () =>
    cluster.nodes.map((node) => cluster.machine(node).run("sh", "-c", "pgrep -xf 'sleep 4711'; true")).join("");
  await eventually(() => children() !== "", "the unit has a child");
  // Wait by the command, not by the event: a move of the unit causes the same event.
  const parentStop = await cluster.systole(witness, "resource", "stop", "parent", "--wait");
  assert.equal(parentStop.code, 0, parentStop.err);
  assert.equal(children(), "", "no process outlives its unit");

  const { code, err } = await stopped;
  assert.equal(code, 0, err);
  await cluster.event("deaf has stopped", since, ({ code, resource }) => code === "stop-done" && resource === "deaf");
  const state = cluster.machine(deaf).run("systemctl", "show", "--value", "--property=ActiveState", "deaf");
  assert.equal(state, "inactive", "also when its file is gone");
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => /fence/.test(code)),
    [],
  );
});
