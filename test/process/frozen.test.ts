// Freezes and resumes all nodes at once, as a busy hypervisor would. The services must be unaffected.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { configuration, Field, processesOf } from "./field.ts";

/** Longer than the detection timeout and the main thread's silence limit. */
const FROZEN_MS = 2_500;

/** A process and all its descendants. */
function withDescendants(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/children`, "latin1").split(" ").filter(Boolean).map(Number),
  );
  return [pid, ...children.flatMap(withDescendants)];
}

test("nodes that were all frozen and resumed continue undisturbed", async (t) => {
  const field = await Field.create(t, { config: { detectionTimeoutMs: 800 } });
  const [one] = field.nodes;
  assert.ok(one);
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  await field.give(one, configuration(field));
  const home = field.node(await field.runs(one, "app"));
  const service = await processesOf(field, home, "sleep");
  const before = (await field.systole(one, "status")).out;

  const since = field.watch.events.length;
  const nodes = await Promise.all(field.nodes.map((node) => processesOf(field, node, "systole.mjs node")));
  const all = [...new Set([...nodes.flat().flatMap(withDescendants), ...service])];
  assert.ok(all.length > 2 * field.nodes.length, "nodes, plugins, service");
  const signal = (name: "SIGSTOP" | "SIGCONT"): void => {
    for (const pid of all) process.kill(pid, name);
  };
  signal("SIGSTOP");
  await wait(FROZEN_MS);
  signal("SIGCONT");

  const said = await field.systole(one, "property", "set", "batch-limit", "7");
  assert.equal(said.code, 0, said.err);
  await field.event("a node says that it stood still", since, (event) => event.code === "woke");
  await field.together(...field.nodes);
  await field.runs(one, "app", (on) => on === home.name);
  const events = field.watch.events.slice(since).map(({ code, text }) => `${code}: ${text}`);
  const disturbed = events.filter((event) => /^(view|slept|peer-silent|start|stop|monitor|fence)/.test(event));
  assert.deepEqual(disturbed, [], `before:\n${before}`);
  assert.deepEqual(await processesOf(field, home, "sleep"), service);
});
