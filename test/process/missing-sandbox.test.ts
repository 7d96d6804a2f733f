// Tests members and remote nodes that have no Deno: they run no plugin, and that costs no service and no fence.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { hasFields } from "../events.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";
import { addRemoteNode } from "../lab/remote-node.ts";

/** Makes a process of Systole miss the executable of Deno. */
const HIDE_DENO = `const fs = require("node:fs");
const { existsSync } = fs;
fs.existsSync = (path) => !String(path).endsWith("/deno") && existsSync(path);
require("node:module").syncBuiltinESMExports();
`;
const EXIT_DATA = 65;

async function begin(t: TestContext) {
  const cluster = await Cluster.create(t, { nodes: 3, config: { detectionTimeoutMs: 10_000 } });
  const [hide, pids] = [join(cluster.directory, "hide-deno.cjs"), join(cluster.directory, "pids")];
  writeFileSync(hide, HIDE_DENO);
  await cluster.startAll();

  const parameters = pairs("app", { program: "sh", arguments: `-c 'echo $$ >>${pids}; exec sleep 999'` });
  const resources = `<primitive id="app" class="ocf" provider="systole" type="process"><instance_attributes id="app-i">${parameters}</instance_attributes><meta_attributes id="app-m">${pairs("app-m", { stateless: "true" })}</meta_attributes><operations><op id="app-o" name="monitor" interval="1s" timeout="60s"/></operations></primitive>`;
  const constraints = '<rsc_location id="home" rsc="app" node="n3" score="50"/>';
  const n1 = cluster.node("n1");
  await cluster.give(n1, configuration(cluster, { resources, constraints }));
  await cluster.runs(n1, "app", (on) => on === "n3");

  const started = () => readFileSync(pids, "utf8").trim().split("\n").map(Number);
  const assertUndisturbed = (before: readonly number[]): void => {
    assert.deepEqual(started(), before);
    assert.ok(process.kill(before.at(-1) ?? Number.NaN, 0));
    assert.deepEqual(
      cluster.watch.events.filter(({ kind }) => kind === "fence"),
      [],
    );
  };
  return { cluster, n1, started, assertUndisturbed, withoutDeno: { NODE_OPTIONS: `--require=${hide}` } };
}

test("a member without Deno fails the upgrade check, and does not take back the services of plugins", async (t) => {
  const { cluster, n1, started, assertUndisturbed, withoutDeno } = await begin(t);
  const [n2, n3] = [cluster.node("n2"), cluster.node("n3")];
  const check = `NODE_OPTIONS=${withoutDeno.NODE_OPTIONS} systole upgrade check --config ${n3.configPath} --json`;
  const refused = await cluster.attempt(n3, check);
  assert.deepEqual([refused.code, /"plugin-sandbox"/.test(refused.out)], [1, true]);

  const before = started();
  await cluster.sh(n3, "systole stop --keep-services --yes");
  await cluster.ended(n3);
  cluster.start(n3, withoutDeno);
  assert.equal(await cluster.ended(n3), EXIT_DATA);

  cluster.configure(n3, { sandbox: { requireSandbox: false } });
  cluster.start(n3, withoutDeno);
  await cluster.together(...cluster.nodes);
  await cluster.sh(n1, "systole cluster wait");
  assert.doesNotMatch((await cluster.attempt(n3, check)).out, /"plugin-sandbox"/);

  // A member without such services keeps its vote.
  cluster.signal(n2, "SIGTERM");
  await cluster.ended(n2);
  cluster.start(n2, withoutDeno);
  await cluster.together(...cluster.nodes);
  assert.equal((await cluster.client(n2).call("status", {})).plugins.confinement, "refused");
  assertUndisturbed(before);
});

test("a remote node that restarts without Deno leaves its services alone, and reports why", async (t) => {
  const { cluster, n1, started, assertUndisturbed, withoutDeno } = await begin(t);
  const { machine, start } = await addRemoteNode(t, cluster, n1);
  await cluster.sh(n1, "systole resource move app r1");
  await cluster.runs(n1, "app", (on) => on === "r1");
  await eventually(() => started().length === 2, "the service has started");

  const before = started();
  const restart = async (environment: Record<string, string>): Promise<void> => {
    machine.signal("SIGUSR2");
    await machine.ended();
    start(environment);
  };
  await restart(withoutDeno);
  await cluster.event("the agent is refused", 0, (event) => hasFields(event, { code: "agent-uncallable", node: "r1" }));
  assert.match((await cluster.attempt(n1, "systole status")).out, /requireSandbox/);

  await restart({});
  await cluster.event("the problem clears", 0, (event) => hasFields(event, { code: "recovered", node: "r1" }));
  assertUndisturbed(before);
});
