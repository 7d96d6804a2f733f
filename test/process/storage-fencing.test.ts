// Tests storage fencing and unfencing without power control. The agent is the script `fence_keys` beside this file.
//
// The agent keeps a key, which is a file, for each node that may use the storage. `keys()` lists those nodes, and
// `switched()` is the agent's log.

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { runsOn } from "../../runtime/cli/demo/operator.ts";
import { EXIT } from "../../runtime/kernel/error-codes.ts";
import { recordedResources } from "../../runtime/plugin-host/mod.ts";
import { Cluster, configuration, processesOf } from "../lab/cluster.ts";

const AGENT = fileURLToPath(new URL("fence_keys", import.meta.url));

/** Three nodes, of which `home` runs `app`. */
async function running(t: TestContext) {
  const cluster = await Cluster.create(t, { config: { fenceFolders: ["../sbin"], detectionTimeoutMs: 2_000 } });
  const [one] = cluster.nodes;
  assert.ok(one);
  mkdirSync(join(cluster.directory, "sbin"));
  copyFileSync(AGENT, join(cluster.directory, "sbin", "fence_keys"));
  const keys = (): string[] => readdirSync(join(cluster.directory, "keys")).sort();
  const switched = (): string[] => readFileSync(join(cluster.directory, "switched"), "utf8").trim().split("\n");

  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  // No provides=unfencing is needed: the agent's metadata declares it.
  await cluster.give(
    one,
    configuration(cluster, { fencing: `<primitive id="disk" class="stonith" type="fence_keys"/>` }),
  );
  const home = cluster.node(
    await cluster.until("app runs on a node that is let in", () => {
      const status = cluster.status(one);
      const on = status?.transition === undefined ? runsOn(status?.resources ?? [], "app") : undefined;
      const letIn = status?.nodes.find(({ name }) => name === on)?.attributes["#node-unfenced"];
      return letIn === undefined ? undefined : on;
    }),
  );
  assert.ok(keys().includes(home.name));
  const others = cluster.nodes.filter((node) => node !== home);
  const [other] = others;
  assert.ok(other);
  return { cluster, keys, switched, home, others, other };
}

test("a hung node is cut off, exits when it resumes, and runs nothing before a reboot", async (t) => {
  const { cluster, keys, switched, home, others, other } = await running(t);

  cluster.signal(home, "SIGSTOP");
  await cluster.together(...others);
  await cluster.runs(other, "app", (on) => on !== home.name);
  assert.ok(!keys().includes(home.name));
  assert.equal((await processesOf(cluster, home, "sleep")).length, 1, "cut off, its service runs on");
  cluster.signal(home, "SIGCONT");
  assert.equal(await cluster.ended(home), EXIT.config);
  assert.match(cluster.log(home), new RegExp(`disk has cut ${home.name} off from its storage. Reboot ${home.name}`));
  assert.deepEqual(await processesOf(cluster, home, "sleep"), []);

  await cluster.together(...others);
  cluster.start(home);
  assert.equal(await cluster.ended(home), EXIT.config, "the machine has not rebooted");
  assert.ok(!keys().includes(home.name));

  // A test cannot reboot this machine, so the operator confirms it instead.
  await cluster.together(...others);
  const output = await cluster.systole(other, "fence", "confirm", home.name, "--yes");
  assert.equal(output.code, 0, output.err);
  cluster.start(home);
  await cluster.together(...cluster.nodes);
  // The agent logs an action after it has changed the key.
  const unfencing = `${home.name} on ${home.name}`;
  await cluster.until(`${home.name} is let in again`, () => (switched().at(-1) === unfencing ? true : undefined));
  assert.ok(keys().includes(home.name));
});

test("a node that crashed and was cut off stops its service by its start record, and is not fenced again", async (t) => {
  const { cluster, switched, home, others, other } = await running(t);
  cluster.signal(home, "SIGKILL");
  await cluster.together(...others);
  await cluster.runs(other, "app", (on) => on !== home.name);
  const commands = switched();

  cluster.start(home);
  assert.equal(await cluster.ended(home), EXIT.config);
  const records = recordedResources(join(home.directory, "state"));
  assert.deepEqual(records, [], "only an observed stop ends a record, and no kill");

  await cluster.together(...others);
  await cluster.runs(other, "app");
  assert.deepEqual(switched(), commands);
});

test("a node whose key was removed without a mark does not register again, and is marked", async (t) => {
  const { cluster, keys, home, others, other } = await running(t);
  // If all processes are down at once, no node is fenced for its restart.
  for (const node of cluster.nodes) cluster.signal(node, "SIGKILL");
  await Promise.all(cluster.nodes.map((node) => cluster.ended(node)));
  rmSync(join(cluster.directory, "keys", home.name));

  for (const node of cluster.nodes) cluster.start(node);
  assert.equal(await cluster.ended(home), EXIT.config);
  assert.ok(!keys().includes(home.name));
  assert.deepEqual(await processesOf(cluster, home, "sleep"), []);

  await cluster.together(...others);
  await cluster.runs(other, "app", (on) => on !== home.name);
  const { out } = await cluster.systole(other, "cib", "query");
  assert.match(out, /name="systole-cut-off"/);
});
