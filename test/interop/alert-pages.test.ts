// Real nodes page a real Alertmanager. `npm run soak -- pages` does the same for the faults of a whole site.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { ALERTMANAGER, Alertmanager } from "../lab/alertmanager.ts";
import { Cluster } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(ALERTMANAGER);

test("a fault is one page and one all-clear, and is never OK across a restart of all nodes", { skip }, async (t) => {
  const manager = await Alertmanager.start(t);
  const cluster = await Cluster.create(t, { config: { warnWithoutPriority: false } });
  const first = cluster.node("n1");
  const marks = join(cluster.directory, "marks");
  mkdirSync(marks);
  await cluster.startAll();

  // The device reads a node's power from a file, and fails if that is garbled.
  writeFileSync(join(marks, "n2.power"), "garbled");
  const directory = `<instance_attributes id="p"><nvpair id="p-d" name="directory" value="${marks}"/></instance_attributes>`;
  const power = `<primitive id="power" class="stonith" type="systole:dummy">${directory}</primitive>`;
  await cluster.give(
    first,
    `<configuration><crm_config/><nodes/><resources>${power}</resources><constraints/></configuration>`,
  );
  const added = await cluster.systole(first, "alert", "add", "pager", "systole:alertmanager", "--to", manager.url);
  assert.equal(added.code, 0, added.err);

  const sent = () => manager.notifications().map(({ status, labels }) => `${labels["problem"]} ${status}`);
  await eventually(() => sent().length > 0, "the fault is paged");

  for (const node of cluster.nodes) cluster.signal(node, "SIGTERM");
  for (const node of cluster.nodes) await cluster.ended(node);
  await cluster.startAll();
  const { problems } = JSON.parse((await cluster.systole(first, "status", "--check", "--json")).out);
  assert.ok(problems.some(({ code }: { code: string }) => code === "fence-device"));

  rmSync(join(marks, "n2.power"));
  await cluster.systole(first, "fencing");
  await eventually(() => sent().length > 1, "the all-clear is sent");
  assert.deepEqual(sent(), ["fencing firing", "fencing resolved"]);
});
