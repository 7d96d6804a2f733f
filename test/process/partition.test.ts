// Tests partitions between real nodes in network namespaces with two links. Losing one link is harmless. A node that loses both is fenced before its resources
// start elsewhere. A one-way loss counts as a loss.

import assert from "node:assert/strict";
import { test } from "node:test";
import { configuration, dummy, Field, type FieldNode, processesOf } from "./field.ts";
import { networksMissing } from "./networks.ts";

const skip = networksMissing() ?? false;
const LINKS = [0, 1] as const;

/** Far longer than the detection timeout of these clusters. */
const SILENCE_MS = 2_500;

/** Starts three nodes in one view, with `app` on a node other than the coordinator. */
async function begin(t: Parameters<typeof Field.create>[0]): Promise<{ field: Field; victim: FieldNode }> {
  const field = await Field.create(t, { networks: true, losesNodes: true });
  const [first] = field.nodes;
  assert.ok(first);
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  const coordinator = field.status(first)?.coordinator;
  const victim = field.nodes.find((node) => node.name !== coordinator);
  assert.ok(victim);
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  await field.give(first, configuration(field, { constraints: prefer, resources: dummy("app") }));
  await field.runs(first, "app", (on) => on === victim.name);
  return { field, victim };
}

/** Asserts that `victim` is fenced before `app` starts on another node, and that `victim` rejoins. */
async function fencedFirst(field: Field, victim: FieldNode, since: number): Promise<void> {
  const others = field.nodes.filter((node) => node.id !== victim.id);
  const fenced = await field.event(`${victim.name} fenced`, since, (event) => event.code === "fenced");
  assert.equal(fenced.node, victim.name);
  // The event of its start on the victim may still be in flight.
  const started = await field.event(
    "app elsewhere",
    since,
    (event) => event.code === "start-done" && event.resource === "app" && event.node !== victim.name,
  );
  assert.ok(fenced.epochMs <= started.epochMs, `fenced ${fenced.epochMs}, started ${started.epochMs}`);
  assert.equal(await field.ended(victim), "SIGKILL");
  assert.deepEqual(await processesOf(field, victim, "sleep"), []);
  await field.together(...others);
}

test("one lost link is only reported; with both lost the node is fenced first, and rejoins when reconnected", {
  skip,
}, async (t) => {
  const { field, victim } = await begin(t);
  const { networks } = field;
  const [other] = field.nodes.filter((node) => node.id !== victim.id);
  assert.ok(networks && other);

  const quiet = field.watch.events.length;
  networks.cable(victim.id, 0, false);
  await field.until("silence on one link, longer than a failure takes to detect", (reports) => {
    const report = reports.find(({ node }) => node.id === other.id)?.report;
    const peer = report?.transport.peers.find(({ id }) => id === victim.id);
    return (peer?.links[0]?.silenceMs ?? 0) > SILENCE_MS ? true : undefined;
  });
  assert.deepEqual(
    field.watch.events.slice(quiet).map((event) => event.text),
    [],
  );
  const told = await field.until("the lost link in the status", () =>
    field.status(other)?.problems.find((problem) => problem.includes(`10.99.1.${victim.id}`)),
  );
  assert.match(told, new RegExp(`${victim.name}.*10\\.99\\.1\\.${victim.id}.*other link`));

  const since = field.watch.events.length;
  networks.cable(victim.id, 1, false);
  await fencedFirst(field, victim, since);

  field.start(victim);
  const alone = await field.until("the node alone says so", () => {
    const status = field.status(victim);
    return status !== undefined && status.quorum.reason !== "" && !status.quorum.quorate ? status : undefined;
  });
  assert.match(alone.quorum.reason, /No quorum: 1 of 3/);
  for (const link of LINKS) networks.cable(victim.id, link, true);
  await field.together(...field.nodes);
  await field.runs(victim, "app");
});

test("a node that cannot send on one link stays a member, and runs operations", { skip }, async (t) => {
  const { field, victim } = await begin(t);
  for (const link of LINKS) {
    const since = field.watch.events.length;
    field.networks?.lose(victim.id, link, "mute");
    const { code, err } = await field.systole(victim, "standby", victim.name);
    assert.equal(code, 0, err);
    await field.runs(victim, "app", (on) => on !== victim.name && on !== undefined);
    assert.equal((await field.systole(victim, "online", victim.name)).code, 0);
    await field.runs(victim, "app", (on) => on === victim.name);
    field.networks?.lose(victim.id, link, "nothing");
    const lost = field.watch.events.slice(since).filter(({ code }) => code === "fenced" || code === "channel-broken");
    assert.deepEqual(lost, []);
  }
});

test("a node that cannot send, or cannot receive, is fenced, and the others continue", { skip }, async (t) => {
  const { field, victim } = await begin(t);
  for (const how of ["mute", "deaf"] as const) {
    await field.runs(victim, "app", (on) => on === victim.name);
    const since = field.watch.events.length;
    for (const link of LINKS) field.networks?.lose(victim.id, link, how);
    await fencedFirst(field, victim, since);
    for (const link of LINKS) field.networks?.lose(victim.id, link, "nothing");
    field.start(victim);
    await field.together(...field.nodes);
  }
});

test("of two nodes that reach only the third, one is evicted and fenced, and nothing else changes", {
  skip,
}, async (t) => {
  const { field, victim } = await begin(t);
  const [one, two] = field.nodes.filter((node) => node.id !== victim.id);
  assert.ok(one && two && field.networks);
  const since = field.watch.events.length;
  field.networks.cable(one.id, 0, false);
  field.networks.cable(victim.id, 1, false);
  const fenced = await field.event("one of them fenced", since, (event) => event.code === "fenced");
  assert.ok(fenced.node === one.name || fenced.node === victim.name, fenced.text);
  const lost = field.node(fenced.node ?? "");
  assert.equal(await field.ended(lost), "SIGKILL");
  await field.together(...field.nodes.filter((node) => node.id !== lost.id));
  await field.runs(two, "app");
  assert.equal(field.watch.events.slice(since).filter((event) => event.code === "fenced").length, 1);
});
