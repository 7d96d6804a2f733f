// Switches the backend while services keep running, as in docs/backends.md. The new backend is `udp` with addresses and ports that cannot reach the old ones.
// test/interop/change-backend.test.ts switches between different backends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { begin, done, fences, services } from "./change-backend.ts";
import { Field, type FieldNode } from "./field.ts";

/** Networks that the test cluster does not otherwise use. */
const NEW_NETWORKS = ["127.50.0.", "127.60.0."];

/** The node's configuration for the new backend. */
function configureNew(field: Field, node: FieldNode): void {
  const links = (id: number) => NEW_NETWORKS.map((network) => ({ address: `${network}${id}`, port: field.port }));
  field.configure(node, { nodes: field.nodes.map(({ id, name }) => ({ id, name, links: links(id) })) });
}

/** Waits until the node reports that it is alone and has no quorum. */
async function alone(field: Field, node: FieldNode): Promise<void> {
  await field.until(`${node.name} is alone without quorum`, (reports) => {
    const standing = reports.find((one) => one.node.name === node.name)?.report.standing;
    return standing?.primary === false && standing.view.members.length === 1 ? true : undefined;
  });
}

/** Stops every node. In maintenance, the services keep running. */
async function stopAll(field: Field): Promise<void> {
  for (const node of field.nodes) {
    await done(field, node, "stop");
    assert.equal(await field.ended(node), 0, field.log(node));
  }
}

test("a backend change interrupts no service, even if a node is forgotten or late", async (t) => {
  const field = await Field.create(t);
  const [one, two, three] = field.nodes;
  assert.ok(one && two && three);
  const before = await begin(field);
  const since = field.watch.events.length;

  await done(field, one, "maintenance", "on");
  await stopAll(field);
  assert.deepEqual(await services(field), before, "stopped nodes leave their services running");

  // Only some are started, and one of them with the old file.
  configureNew(field, one);
  configureNew(field, three);
  field.start(one);
  field.start(two);
  await alone(field, one);
  await alone(field, two);
  field.start(three);
  await field.together(one, three);
  assert.deepEqual(await services(field), before, "without all nodes, services run on");

  await done(field, two, "stop");
  assert.equal(await field.ended(two), 0, field.log(two));
  configureNew(field, two);
  field.start(two);
  await field.together(one, two, three);
  await done(field, one, "maintenance", "off");
  for (const { name } of field.nodes) await field.runs(one, `app-${name}`, (on) => on === name);
  assert.deepEqual(await services(field), before, "the same processes run on");
  assert.deepEqual(fences(field, since), []);
  assert.match(await done(field, one, "status"), /app-n3/);
});

test("of two nodes, one is forgotten: both wait, and neither fences the other", async (t) => {
  const field = await Field.create(t, { nodes: 2, config: { quorum: { twoNode: true } } });
  const [one, two] = field.nodes;
  assert.ok(one && two);
  const before = await begin(field);
  const since = field.watch.events.length;
  await done(field, one, "maintenance", "on");
  await stopAll(field);
  configureNew(field, one);
  for (const node of field.nodes) field.start(node);
  await alone(field, one);
  await alone(field, two);
  await done(field, two, "stop");
  assert.equal(await field.ended(two), 0, field.log(two));
  configureNew(field, two);
  field.start(two);
  await field.together(one, two);
  await done(field, one, "maintenance", "off");
  for (const { name } of field.nodes) await field.runs(one, `app-${name}`, (on) => on === name);
  assert.deepEqual(await services(field), before);
  assert.deepEqual(fences(field, since), []);
});

test("a machine that dies during the change loses only its own services, which start elsewhere after maintenance", async (t) => {
  const field = await Field.create(t, { losesNodes: true });
  const [one, two, three] = field.nodes;
  assert.ok(one && two && three);
  const before = await begin(field);
  await done(field, one, "maintenance", "on");
  for (const node of field.nodes) {
    await done(field, node, "stop");
    assert.equal(await field.ended(node), 0, field.log(node));
    configureNew(field, node);
  }
  await field.powerOff(three);
  field.start(one);
  field.start(two);
  await field.together(one, two);
  assert.deepEqual((await services(field)).slice(0, 2), before.slice(0, 2));
  await done(field, one, "maintenance", "off");
  await field.runs(one, "app-n3", (on) => on !== "n3");
  const after = await services(field);
  const survived = before.slice(0, 2).map((each) => each.split(": ")[1] ?? "");
  for (const [at, identity] of survived.entries())
    assert.ok(after[at]?.includes(identity), `${after[at]} has ${identity}`);
});
