// Tests a cluster with enough resources to plan in a worker thread.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { configuration, dummy, Field, type FieldNode, pairs } from "./field.ts";

test("a large cluster plans in its own thread, and fails over when its coordinator dies", async (t) => {
  const field = await Field.create(t);
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  const victim = field.node(field.status(field.node("n1"))?.coordinator ?? "");
  const other = field.nodes.find((node) => node !== victim) ?? assert.fail();
  const stopped = (id: string) =>
    `<meta_attributes id="${id}-meta">${pairs(id, { "target-role": "Stopped" })}</meta_attributes>`;
  const resources =
    Array.from({ length: 400 }, (_, at) => dummy(`r${at}`, "10s", stopped(`r${at}`))).join("") + dummy("app");
  const constraints = `<rsc_location id="first" rsc="app" node="${victim.name}" score="100"/>`;
  await field.give(
    victim,
    configuration(field, { resources, constraints, options: { "enable-startup-probes": "false" } }),
  );
  const plansAside = (node: FieldNode): boolean => {
    const tasks = `/proc/${field.client(node).hello.pid}/task`;
    return readdirSync(tasks).some((thread) => readFileSync(`${tasks}/${thread}/comm`, "utf8") === "planner\n");
  };
  assert.equal(await field.runs(other, "app"), victim.name);
  assert.ok(plansAside(victim));

  field.signal(victim, "SIGKILL");
  await field.runs(other, "app", (on) => on !== victim.name);
  await field.event("the reason of the move", 0, ({ code, resource }) => code === "because" && resource === "app");
  const heir = field.node(field.status(other)?.coordinator ?? "");
  assert.ok(plansAside(heir));
  field.signal(heir, "SIGTERM");
  assert.equal(await field.ended(heir), 0);
});
