// Tests watchdog fencing without a power switch. A hung node is reset before its service starts elsewhere. A partitioned node stops its service instead,
// survives, and rejoins.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { configuration, dummy, Field, type FieldNode, processesOf } from "./field.ts";
import { networksMissing } from "./networks.ts";
import { FakeWatchdog, promised } from "./watchdog-fake.ts";

const skip = networksMissing() ?? false;

async function begin(t: TestContext): Promise<{
  readonly field: Field;
  readonly watchdogs: ReadonlyMap<string, FakeWatchdog>;
  readonly victim: FieldNode;
  readonly others: readonly FieldNode[];
}> {
  const field = await Field.create(t, { networks: true, machines: true, losesNodes: true });
  const watchdogs = new Map(field.nodes.map((node) => [node.name, new FakeWatchdog(field, node)]));
  t.after(() => {
    for (const watchdog of watchdogs.values()) watchdog.close();
  });
  for (const node of field.nodes) {
    field.configure(node, watchdogs.get(node.name)?.config);
    field.start(node);
  }
  await field.together(...field.nodes);
  const [first] = field.nodes;
  const coordinator = first && field.status(first)?.coordinator;
  const victim = field.nodes.find((node) => node.name !== coordinator);
  assert.ok(first && victim);
  const device = `<primitive id="watchdog" class="stonith" type="systole:watchdog"/>`;
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  const wanted = { fencing: device, constraints: prefer, resources: dummy("app") };
  await field.give(first, configuration(field, wanted));
  await field.runs(first, "app", (on) => on === victim.name);
  await promised(field);
  return { field, watchdogs, victim, others: field.nodes.filter((node) => node !== victim) };
}

test("a hung machine is reset by its watchdog before its service starts elsewhere", { skip }, async (t) => {
  const { field, watchdogs, victim, others } = await begin(t);
  const since = field.watch.events.length;
  await field.freeze(victim);
  const started = await field.event(
    "app elsewhere",
    since,
    ({ code, resource, node }) => code === "start-done" && resource === "app" && node !== victim.name,
  );
  const startedMs = performance.now();
  const resetMs = watchdogs.get(victim.name)?.resetMs;
  assert.ok(resetMs !== undefined && resetMs < startedMs, `${victim.name} was not reset before ${started.text}`);
  assert.deepEqual(await processesOf(field, victim, "sleep"), []);
  for (const { name } of others) assert.equal(watchdogs.get(name)?.resetMs, undefined);

  field.start(victim);
  await field.together(...field.nodes);
});

test("a partitioned node stops its service in time, is not reset, and rejoins", { skip }, async (t) => {
  const { field, watchdogs, victim, others } = await begin(t);
  const since = field.watch.events.length;
  for (const link of [0, 1]) field.networks?.cable(victim.id, link, false);
  const started = field.event(
    "app elsewhere",
    since,
    ({ code, resource, node }) => code === "start-done" && resource === "app" && node !== victim.name,
  );
  await started;
  assert.deepEqual(await processesOf(field, victim, "sleep"), []);
  for (const link of [0, 1]) field.networks?.cable(victim.id, link, true);
  await field.together(...field.nodes);
  const [first] = others;
  assert.ok(first);
  await field.runs(first, "app");
  for (const [name, { resetMs }] of watchdogs) assert.equal(resetMs, undefined, `${name} was reset`);
});
