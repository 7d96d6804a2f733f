// Standby and maintenance with a lifetime, on real nodes. The service is a file for each node, so that the test can
// start and stop it by hand.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createSession, queryCib } from "../../runtime/client/session.ts";
import { lifetimesIn } from "../../runtime/model/records/lifetimes.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";

const agent = (directory: string) => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "shop", summary: "A file for each node", parameters: Type.Object({ size: Type.Integer({ default: 1 }) }),
  permissions: { read: ["${directory}/*"], write: ["${directory}/*"] },
  async monitor({ fs, node }) {
    const text = await fs.readText("${directory}/" + node);
    return text === undefined ? "stopped" : text === "" ? "running" : { failed: "broken" };
  },
  start: ({ fs, node }) => fs.writeText("${directory}/" + node, ""),
  stop: ({ fs, node }) => fs.remove("${directory}/" + node),
});`;

test("lifetimes", async (t) => {
  const cluster = await Cluster.create(t);
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const directory = join(cluster.directory, "shop");
  mkdirSync(directory);
  writeFileSync(join(cluster.directory, "shop.ts"), agent(directory));
  await cluster.startAll();
  await cluster.give(n2, configuration(cluster, { resources: "" }));
  await cluster.sh(n2, `systole plugin add ${cluster.directory}/shop.ts --yes`);
  await cluster.sh(n2, "systole resource create shop shop --monitor 1s; systole resource move shop n2");

  /** The nodes on which the service runs. */
  const hosts = () => readdirSync(directory);
  const lifetimes = async () => lifetimesIn((await queryCib(createSession(cluster.client(n2), "test"))).cib);
  /** The standby and maintenance settings in force, such as "standby n3". */
  const overrides = async () => {
    const { leftBehind } = JSON.parse(await cluster.sh(n2, "systole status --json"));
    return leftBehind.filter(({ kind }) => kind !== "move").map(({ kind, node = "cluster" }) => `${kind} ${node}`);
  };
  /** Runs the commands, and waits for the event. */
  const after = async (script: string, code: "lifetime-ended" | "failover-at-risk") => {
    const since = cluster.watch.events.length;
    await cluster.sh(n2, script);
    return await cluster.event(code, since, { code });
  };

  await t.test("a standby ends, and the service returns", async () => {
    await after("systole standby n2 --lifetime 5s --wait", "lifetime-ended");
    await cluster.runs(n2, "shop", (on) => on === "n2");
    assert.deepEqual([await overrides(), await lifetimes()], [[], []]);
  });

  await t.test("a maintenance in which nothing has changed ends", async () => {
    for (const scope of ["", "--node n2"]) {
      await after(`systole maintenance on ${scope} --lifetime 2s`, "lifetime-ended");
      assert.deepEqual([await overrides(), hosts()], [[], ["n2"]]);
    }
  });

  const changes = [
    { what: "a stop by hand", scope: "--node n2", script: `rm ${directory}/n2`, hosts: [] },
    { what: "a start by hand on a standby", scope: "", script: `touch ${directory}/n3`, hosts: ["n2", "n3"] },
    { what: "a failure", scope: "", script: `echo broken >${directory}/n2`, hosts: ["n2"] },
    { what: "a new parameter", scope: "", script: "systole resource update shop --param size=2", hosts: ["n2"] },
  ];
  for (const change of changes) {
    await t.test(`after ${change.what}, the maintenance stays on and alerts`, async () => {
      const begin = `systole maintenance on ${change.scope}`;
      await after(`${begin} --wait; ${change.script}; ${begin} --lifetime 1s`, "failover-at-risk");

      const { problems } = JSON.parse((await cluster.systole(n2, "status", "--check", "--json")).out);
      assert.ok(problems.some(({ code }) => code === "maintenance-overdue"));
      assert.equal((await overrides()).length, 1);
      assert.deepEqual(hosts(), change.hosts);

      rmSync(join(directory, "n3"), { force: true });
      writeFileSync(join(directory, "n2"), "");
      const since = cluster.watch.events.length;
      await cluster.sh(n2, `systole maintenance off ${change.scope} --yes --wait`);
      await cluster.event("the all-clear", since, { code: "failover-risk-ended" });
    });
  }

  await t.test("a lifetime does not outlast its flag, however that is cleared", async () => {
    await cluster.sh(n2, "systole standby n3 --lifetime 1h; systole maintenance on --lifetime 1h");
    assert.equal((await lifetimes()).length, 2);

    await cluster.sh(n2, "systole attribute set n3 standby off; systole property set maintenance-mode false");
    assert.deepEqual(await lifetimes(), []);
  });

  await t.test("a command without a lifetime makes the standby permanent, but a patch does not", async () => {
    await cluster.sh(n3, "systole standby --lifetime 1h; systole patch -- true");
    assert.equal((await lifetimes()).length, 1);

    await cluster.sh(n2, "systole standby n3");
    assert.deepEqual([await overrides(), await lifetimes()], [["standby n3"], []]);
  });

  await t.test("a standby does not end during the node's patch", async () => {
    const check = "sleep 6; systole status --json | grep -q standby.:true";
    await cluster.sh(n3, `systole standby --lifetime 5s; systole patch -- sh -c '${check}'`);
    await eventually(async () => (await overrides()).length === 0, "the standby ends afterwards");
  });

  await t.test("a file in git keeps a lifetime, and bad input changes nothing", async () => {
    await cluster.sh(n2, `systole config export >${cluster.directory}/site.ts`);
    await cluster.sh(n2, `systole standby n3 --lifetime 1h; systole config apply ${cluster.directory}/site.ts --yes`);
    for (const words of ["standby n1 --lifetime soon", "standby n1 --lifetime 0", "maintenance off --lifetime 1h"])
      assert.notEqual((await cluster.systole(n2, ...words.split(" "))).code, 0, words);
    assert.deepEqual([await overrides(), (await lifetimes()).length], [["standby n3"], 1]);
  });

  await t.test("a lifetime survives a restart of all nodes", async () => {
    await cluster.sh(n2, "systole standby n3 --lifetime 1h; systole maintenance on --lifetime 8s");
    await Promise.all(cluster.nodes.map((node) => cluster.powerOff(node)));
    await cluster.startAll();

    // The fence device has ended with its node, so the plan is not empty.
    await eventually(async () => (await lifetimes()).some(({ objection }) => objection), "the objection");
    assert.deepEqual([await overrides(), (await lifetimes()).length], [["maintenance cluster", "standby n3"], 2]);
    await cluster.sh(n2, "systole maintenance off --yes --wait");
  });

  await t.test("the next coordinator ends it", async () => {
    await cluster.sh(n2, "systole standby n3 --lifetime 4s");
    cluster.signal(n1, "SIGTERM");
    await eventually(async () => (await overrides()).length === 0, "the standby ends");
  });
});
