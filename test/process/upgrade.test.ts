// Tests a rolling upgrade: nodes of an earlier release and of this one form one cluster and recover each other's services, while the configuration is changed
// through each of them.
// The builds of earlier releases are stored next to the project.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readStatus } from "../../runtime/client/read-status.ts";
import { configuration, dummy, Field, type FieldNode, PROGRAM } from "./field.ts";
import { SteadyChanges } from "./steady-changes.ts";

const PROJECT = join(import.meta.dirname, "../..");
const RELEASES = join(PROJECT, "../shared/compat");
const BUILD = /^build-(\w+)\.tar\.gz$/;

/** Nodes of ebed24a mistake a busy machine for a slow disk, and exit. */
const PATIENT = { detectionTimeoutMs: 2_500, mainSilenceMs: 30_000, persistTimeoutMs: 60_000 };

const builds = existsSync(RELEASES) ? readdirSync(RELEASES).filter((name) => BUILD.test(name)) : [];

/** Unpacks a release where it can resolve its dependencies. */
function unpack(field: Field, build: string): string {
  const folder = join(field.directory, "earlier");
  mkdirSync(folder);
  const { status, stderr } = spawnSync("tar", ["-xzf", join(RELEASES, build), "-C", folder]);
  assert.equal(status, 0, String(stderr));
  symlinkSync(join(PROJECT, "node_modules"), join(folder, "node_modules"));
  return join(folder, "dist/systole.mjs");
}

async function restart(field: Field, node: FieldNode, program: string): Promise<void> {
  field.signal(node, "SIGTERM");
  assert.equal(await field.ended(node), 0, field.log(node));
  field.start(node, {}, program);
  await field.together(...field.nodes);
}

/** Powers off the node that runs `app`. It must be fenced, and `app` must fail over, and fail back when the node returns. */
async function failOver(field: Field, victim: FieldNode, coordinator: FieldNode, program: string): Promise<void> {
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  await field.give(coordinator, configuration(field, { resources: dummy("app"), constraints: prefer }));
  await field.runs(coordinator, "app", (on) => on === victim.name);
  assert.equal((await readStatus(field.client(coordinator))).localNode, coordinator.name);
  const since = field.watch.events.length;
  await field.powerOff(victim);
  await field.event(`${victim.name} is fenced`, since, ({ code, node }) => code === "fenced" && node === victim.name);
  await field.runs(coordinator, "app", (on) => on !== victim.name);
  field.start(victim, {}, program);
  await field.together(...field.nodes);
  await field.runs(coordinator, "app", (on) => on === victim.name);
}

function coordinatorOf(field: Field, node: FieldNode): string | undefined {
  return field.status(node)?.coordinator;
}

if (builds.length === 0) test("nodes of two releases form one cluster", { skip: `missing: ${RELEASES}` }, () => {});

for (const build of builds) {
  test(`nodes of ${BUILD.exec(build)?.[1]} and of this release form one cluster, and each fences the other`, async (t) => {
    const field = await Field.create(t, { config: PATIENT });
    const [one, two, three] = field.nodes;
    assert.ok(one && two && three);
    const earlier = unpack(field, build);

    for (const node of field.nodes) field.start(node, {}, earlier);
    await field.together(...field.nodes);
    await field.give(one, configuration(field));
    await field.runs(one, "app");
    const changes = new SteadyChanges(field);

    await restart(field, three, PROGRAM);
    await changes.goesOn(...field.nodes);
    assert.notEqual(coordinatorOf(field, one), "n3", "who joined last does not coordinate");
    await failOver(field, three, one, PROGRAM);

    await restart(field, one, PROGRAM);
    await restart(field, two, earlier);
    await changes.goesOn(...field.nodes);
    assert.notEqual(coordinatorOf(field, one), "n2");
    await failOver(field, two, one, earlier);

    await restart(field, two, PROGRAM);
    await field.runs(one, "app", (on) => on === "n2");
    await changes.stop();
  });
}

test("a node restarts while its services keep running, and the others are managed meanwhile", async (t) => {
  const field = await Field.create(t, { config: { detectionTimeoutMs: 2_000 } });
  const [one, two, three] = field.nodes;
  assert.ok(one && two && three);
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  const home = (id: string, node: FieldNode) =>
    `<rsc_location id="home-${id}" rsc="${id}" node="${node.name}" score="50"/>`;
  const resources = `${dummy("stays")}${dummy("other", "500ms")}`;
  await field.give(one, configuration(field, { resources, constraints: home("stays", three) + home("other", two) }));
  await field.runs(one, "stays", (on) => on === "n3");
  await field.runs(one, "other", (on) => on === "n2");

  const since = field.watch.events.length;
  const stopped = await field.systole(three, "stop", "--keep-services");
  assert.equal(stopped.code, 0, stopped.err);
  await field.together(one, two);
  const moved = await field.systole(one, "resource", "move", "other", "n1");
  assert.equal(moved.code, 0, moved.err);
  field.start(three);
  await field.together(...field.nodes);
  await field.runs(one, "stays", (on) => on === "n3");
  const status = await field.systole(one, "status");
  assert.doesNotMatch(status.out, /maintenance/);
  const about = field.watch.events
    .slice(since)
    .filter(({ resource, code }) => resource === "stays" && /^(start|stop)/.test(code));
  assert.deepEqual(about, []);
  assert.ok(!field.watch.events.slice(since).some(({ code }) => /fence/.test(code)));

  // It does not come back.
  assert.equal((await field.systole(three, "stop", "--keep-services")).code, 0);
  const fenced = await field.systole(one, "fence", "n3", "--yes");
  assert.equal(fenced.code, 0, fenced.err);
  await field.runs(one, "stays", (on) => on !== "n3");
});
