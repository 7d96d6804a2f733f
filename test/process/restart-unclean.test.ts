// Tests real nodes that crash and restart without a reboot.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { processFacts } from "../../runtime/os/processes/proc.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, dummy } from "../lab/cluster.ts";
import { pairs } from "../lab/configuration.ts";

/** The service is a `sleep` in a session of its own. With `hangs`, the first start waits for a child. */
const AGENT = `#!/bin/sh
file=$OCF_RESKEY_file
case $1 in
start)
  if [ -n "$OCF_RESKEY_hangs" ] && [ ! -e $file.child ]; then sleep 600 & echo $! >$file.new; mv $file.new $file.child; wait; fi
  setsid sleep 600 >/dev/null 2>&1 & echo $! >$file ;;
stop) [ ! -e $file ] || kill $(cat $file); rm -f $file ;;
monitor) [ -e $file ] || exit 7 ;;
esac
`;

const isAlive = (file: string) => processFacts(Number(readFileSync(file, "utf8")))?.ended === false;

test("a node ends the start that its crash has interrupted, and leaves running services alone", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  const at = (path: string) => join(cluster.directory, path);
  mkdirSync(at("agents/lab"), { recursive: true, mode: 0o755 });
  writeFileSync(at("agents/lab/app"), AGENT, { mode: 0o755 });
  cluster.configure(node, { agentFolders: [at("agents")] });
  await cluster.startAll();

  const service = (id: string, more = {}) =>
    `<primitive id="${id}" class="ocf" provider="lab" type="app"><instance_attributes id="${id}-p">${pairs(id, { file: at(id), ...more })}</instance_attributes><operations><op id="${id}-start" name="start" interval="0" timeout="600s"/></operations></primitive>`;
  const resources = `<group id="both">${service("quick")}${service("slow", { hangs: "yes" })}</group>`;
  await cluster.give(node, configuration(cluster, { resources, fencing: "", options: { "stonith-enabled": "false" } }));
  await eventually(() => existsSync(at("slow.child")), "the slow start has begun");

  const twin = await cluster.systole(node, "node", node.configPath);
  assert.notEqual(twin.code, 0);
  assert.ok(isAlive(at("slow.child")), "a second node process leaves the programs of the first alone");

  const quickPid = readFileSync(at("quick"), "utf8");
  cluster.signal(node, "SIGKILL");
  await cluster.ended(node);
  await cluster.startAll();
  await cluster.runs(node, "slow");
  assert.deepEqual([isAlive(at("slow.child")), isAlive(at("quick"))], [false, true]);
  assert.equal(readFileSync(at("quick"), "utf8"), quickPid);
  assert.match(cluster.log(node, 1_000), /program-interrupted/);
});

test("while its fence fails, a cluster stop is refused and a node stop warns", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [first, third] = [cluster.node("n1"), cluster.node("n3")];
  await cluster.startAll();

  // With a foreign boot id, the fence device reads the power as unknown, so every fence fails.
  await cluster.give(first, configuration(cluster, { resources: dummy("app"), power: { bootId: "another" } }));
  await cluster.runs(first, "app");

  // Only a crash loop needs the fence.
  for (let restart = 0; restart < 3; restart += 1) {
    cluster.signal(third, "SIGKILL");
    await cluster.ended(third);
    cluster.start(third);
    await cluster.until(
      "n3 runs again",
      () => cluster.log(third, 1_000).split("has started in").length > restart + 2 || undefined,
    );
  }
  await eventually(() => cluster.status(first)?.nodes.some((node) => node.restartedUnclean), "n3 waits for its fence");

  const refusal = await cluster.systole(first, "cluster", "stop", "--yes", "--json");
  assert.match(refusal.out + refusal.err, /"fence-failed"/);

  const stop = await cluster.systole(first, "stop", "--no-wait");
  assert.match(stop.err, /^Warning: .* n3/m);
});
