// A stonith-watchdog-timeout that is too short for the nodes' detection timeout is named at each entrance.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { verifyCib } from "../../runtime/client/cib/verify.ts";
import { localTimeoutProblems } from "../../runtime/client/cib/watchdog-timeout.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { Cluster } from "../lab/cluster.ts";

const NEEDED = /stonith-watchdog-timeout .* 24s/;

function cibWith(timeout: string): string {
  const property = `<nvpair id="timeout" name="stonith-watchdog-timeout" value="${timeout}"/>`;
  return `<cib validate-with="pacemaker-3.9"><configuration><crm_config><cluster_property_set id="options">${property}</cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration></cib>`;
}

test("cib verify names a timeout that is too short", async () => {
  const isNamed = async (timeout: string) =>
    (await verifyCib(parseXml(cibWith(timeout)))).some(({ code }) => code === "watchdog-timeout");
  assert.deepEqual([await isNamed("2s"), await isNamed("600s"), await isNamed("-1")], [true, false, false]);
});

test("the node's file, cib apply and property set give the value that is needed", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1, config: { detectionTimeoutMs: 5_000 } });
  const node = cluster.node("n1");
  cluster.configure(node, { watchdog: { device: join(node.directory, "no-watchdog") } });
  await cluster.startAll();

  const [problem] = await localTimeoutProblems(parseXml(cibWith("10s")), join(node.directory, "node.json"));
  assert.match(problem?.text ?? "", NEEDED);

  const run = (command: string) => cluster.sh(node, `systole ${command} 2>&1`);
  const file = join(node.directory, "cib.xml");
  writeFileSync(file, cibWith("10s"));
  assert.match(await run(`cib apply ${file}`), NEEDED);
  assert.match(await run("property set stonith-watchdog-timeout 20s"), NEEDED);
  assert.doesNotMatch(await run("property set stonith-watchdog-timeout 24s"), /too short/);
});
