// Performs the backend change of docs/backends.md on a running cluster, and checks its invariants.

import assert from "node:assert/strict";
import { processFacts } from "../../runtime/os/processes/find.ts";
import { configuration, dummy, type Field, type FieldNode, processesOf } from "./field.ts";

/** Runs a command that must succeed, and returns its output. */
export async function done(field: Field, node: FieldNode, ...words: readonly string[]): Promise<string> {
  const { code, out, err } = await field.systole(node, ...words);
  assert.equal(code, 0, `${words.join(" ")}: ${out}${err}`);
  return out;
}

/** Every service process on every node, by pid and start time. An equal list means that no process was interrupted. */
export async function services(field: Field): Promise<readonly string[]> {
  const found = await Promise.all(field.nodes.map((node) => processesOf(field, node, "sleep infinity")));
  return found.map(
    (pids, at) => `${field.nodes[at]?.name}: ${pids.map((pid) => `${pid}/${processFacts(pid)?.startTicks}`)}`,
  );
}

/** One service for each node. */
function oneEach(field: Field): string {
  const home = (name: string) => `<rsc_location id="home-${name}" rsc="app-${name}" node="${name}" score="50"/>`;
  return configuration(field, {
    resources: field.nodes.map(({ name }) => dummy(`app-${name}`)).join(""),
    constraints: field.nodes.map(({ name }) => home(name)).join(""),
  });
}

/** Starts all nodes with a service on each. Resolves with the processes of the services. */
export async function begin(field: Field): Promise<readonly string[]> {
  const [one] = field.nodes;
  assert.ok(one);
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  await field.give(one, oneEach(field));
  for (const { name } of field.nodes) await field.runs(one, `app-${name}`, (on) => on === name);
  return await services(field);
}

/** The fencing events from index `since` on. */
export function fences(field: Field, since: number): readonly string[] {
  return field.watch.events.slice(since).flatMap(({ kind, text }) => (kind === "fence" ? [text] : []));
}

/** Performs all steps. `changes` apply to each node's configuration. Fails if a service process exits or a node is fenced. */
export async function changeBackend(
  field: Field,
  changes: (node: FieldNode) => Readonly<Record<string, unknown>>,
): Promise<void> {
  const [one] = field.nodes;
  assert.ok(one);
  const before = await services(field);
  const since = field.watch.events.length;
  await done(field, one, "maintenance", "on");
  for (const node of field.nodes) {
    await done(field, node, "stop");
    assert.equal(await field.ended(node), 0, field.log(node));
    field.configure(node, changes(node));
    await done(field, node, "node", "--check", node.configPath);
  }
  assert.deepEqual(await services(field), before, "stopped nodes leave their services running");
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  await done(field, one, "maintenance", "off");
  for (const { name } of field.nodes) await field.runs(one, `app-${name}`, (on) => on === name);
  assert.deepEqual(await services(field), before, "the same processes run on");
  assert.deepEqual(fences(field, since), []);
}
