// Scenarios as plugin authors write them: the cluster's reaction to faults, and its diagnosis of a faulty agent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineResourceAgent, Type } from "systole/sdk";
import { createFakeWorld, type ScriptedFetch, type TruthfulWorld } from "systole/sdk/testing";
import { type Service, testCluster } from "systole/testing";
import dummy from "../../../plugins/agents/dummy.ts";
import database from "../../../plugins/agents/stateful.ts";
import { loadAsNode } from "../../../sdk/testing/conformance/load.ts";
import powerSwitch from "../../../templates/fence-device/example-device.ts";

const resources: Readonly<Record<string, Service>> = {
  db: { agent: database, promotable: true, prefers: "n1" },
  ip: { agent: dummy, with: "db" },
};

test("n1 dies: the database is promoted on another node, and its address follows", async () => {
  const cluster = await testCluster({ nodes: 3, seed: 7, resources });
  assert.equal(cluster.where("db"), "n1");
  assert.equal(cluster.where("ip"), "n1");
  cluster.kill("n1");
  await cluster.settle();
  assert.equal(cluster.where("db"), "n2");
  assert.equal(cluster.where("ip"), "n2");
  assert.deepEqual(cluster.roles("db"), { n2: "promoted", n3: "running" });
});

test("a hung stop gets the node fenced, and the service still moves", async () => {
  const cluster = await testCluster({ resources });
  cluster.hang("ip", "stop");
  await cluster.promote("db", "n3");
  await cluster.settle();
  assert.equal(cluster.isOn("n1"), false);
  assert.equal(cluster.where("ip"), "n3");
});

test("a service that dies is restarted, and a failed promotion is retried", async () => {
  const cluster = await testCluster({ resources });
  const commands = cluster.world("ip", "n1");
  cluster.crash("ip");
  assert.equal(commands.daemon(), undefined);
  await cluster.settle();
  assert.equal(cluster.where("ip"), "n1");
  assert.notEqual(commands.daemon(), undefined);
  cluster.fail("db", "promote");
  await cluster.promote("db", "n2");
  await cluster.settle();
  assert.equal(cluster.where("db"), "n2");
  assert.ok(cluster.log.some((line) => line.includes("promote of db on n2 failed")));
});

test("a partitioned node and a frozen node are powered off before their services start elsewhere", async () => {
  for (const fault of ["isolate", "freeze"] as const) {
    const cluster = await testCluster({ resources });
    cluster[fault]("n1");
    await cluster.settle();
    assert.equal(cluster.isOn("n1"), false, fault);
    assert.equal(cluster.where("ip"), cluster.where("db"));
    const at = (text: string) => cluster.log.findLastIndex((line) => line.includes(text));
    assert.ok(at("n1 is off") < at(`db is promoted on ${cluster.where("db")}`), cluster.log.join("\n"));
    cluster.heal();
    cluster.boot("n1");
    await cluster.settle();
    assert.equal(cluster.where("db"), "n1", "it prefers n1");
  }
});

test("an operator stops, starts, moves, and puts a node into standby", async () => {
  const cluster = await testCluster({ nodes: 2, resources: { web: { agent: dummy } } });
  await cluster.stop("web");
  await cluster.settle();
  assert.equal(cluster.where("web"), undefined);
  await cluster.start("web");
  await cluster.move("web", "n2");
  await cluster.settle();
  assert.equal(cluster.where("web"), "n2");
  await cluster.standby("n2");
  await cluster.settle();
  assert.equal(cluster.where("web"), "n1");
  await cluster.online("n2");
  await cluster.settle();
  assert.equal(cluster.where("web"), "n2");
});

test("the same seed gives the same log, and another seed a different one", async () => {
  const runScenario = async (seed: number) => {
    const cluster = await testCluster({ seed, resources });
    cluster.kill("n1");
    await cluster.settle();
    return cluster.log;
  };
  const first = await runScenario(11);
  assert.deepEqual(await runScenario(11), first);
  assert.notDeepEqual(await runScenario(12), first);
});

test("a service that its agent leaves running is detected as active twice", async () => {
  const leaving = defineResourceAgent({
    name: "leaving",
    summary: "Says that it has stopped, and has not",
    parameters: Type.Object({}),
    permissions: { daemon: ["server"] },
    monitor: async ({ state }) => ((await state.get("on")) === "yes" ? "running" : "stopped"),
    async start({ daemon, state }) {
      await daemon.start("server");
      await state.set("on", "yes");
    },
    stop: async ({ state }) => await state.remove("on"),
  });
  const cluster = await testCluster({ resources: { server: { agent: leaving, prefers: "n1" } } });
  await assert.rejects(cluster.move("server", "n2"), /^Error: server is active on n1 and n2\.\n/);
});

test("a monitor that misses the death of its service is reported", async () => {
  const { default: agent, setup } = await import("../../conformance/planted/agents/running-after-a-kill.ts");
  const cluster = await testCluster({ nodes: 1, resources: { server: { agent, ...setup } } });
  cluster.crash("server");
  await assert.rejects(cluster.settle(), /^Error: server does not run on n1, and its `monitor` does not see that\.\n/);
});

/** The template's power switch, with an outlet for each node. */
function outlets(): TruthfulWorld {
  const plugs = new Map(["n1", "n2", "n3"].map((name) => [name, "on"]));
  const plug =
    (name: string): ScriptedFetch =>
    ({ method, body = "" }) => {
      if (method === "PUT") plugs.set(name, body);
      return { text: plugs.get(name) ?? "" };
    };
  const urls = Object.fromEntries([...plugs.keys()].map((name) => [`http://127.0.0.1:8443/plugs/${name}`, plug(name)]));
  return { world: createFakeWorld({ urls }), power: (name) => (plugs.get(name) === "off" ? "off" : "on") };
}

test("the author's own fence device powers off a lost node", async () => {
  const parameters = { url: "http://127.0.0.1:8443", password: "secret" };
  const { plugin: device } = await loadAsNode(powerSwitch, powerSwitch.spec.power);
  const fencing = { device, parameters, world: outlets };
  const cluster = await testCluster({ resources, fencing });
  cluster.isolate("n1");
  await cluster.settle();
  assert.equal(cluster.isOn("n1"), false);
  assert.notEqual(cluster.where("db"), "n1");
});

test("an unknown name is reported with the known ones", async () => {
  const cluster = await testCluster({ resources: { web: { agent: dummy } } });
  assert.throws(() => cluster.kill("n9"), /There is no node n9: there are n1, n2, n3\./);
  assert.throws(() => cluster.where("wbe"), /There is no resource wbe: there are web\./);
  await assert.rejects(testCluster({ resources: { ip: { agent: dummy, with: "db" } } }), /ip names db, which is none/);
});
