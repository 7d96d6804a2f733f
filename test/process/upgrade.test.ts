// Tests a rolling upgrade: nodes of an earlier release and of this one form one cluster and recover each other's services, while the configuration is changed
// through each of them.
// The builds of earlier releases are stored next to the project.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readStatus } from "../../runtime/client/read-status.ts";
import { Cluster, type ClusterNode, configuration, dummy, PROGRAM } from "../lab/cluster.ts";
import { SteadyChanges } from "./steady-changes.ts";

const PROJECT = join(import.meta.dirname, "../..");
const RELEASES = join(PROJECT, "../shared/compat");
const BUILD = /^build-(\w+)\.tar\.gz$/;

/** Nodes of ebed24a mistake a busy machine for a slow disk, and exit. */
const LONG_TIMEOUTS = { detectionTimeoutMs: 2_500, mainSilenceMs: 30_000, persistTimeoutMs: 60_000 };

/** A defect of ebed24a, in its own words: after a pause of its main thread, it may apply changes out of order, and then exits. */
const DIVERGED_AFTER_PAUSE = /The main thread did not turn .*\n(.*\n){0,3}.*"code":"diverged"/;
const ATTEMPTS = 3;

const builds = existsSync(RELEASES) ? readdirSync(RELEASES).filter((name) => BUILD.test(name)) : [];

/** Unpacks a release where it can resolve its dependencies. */
function unpack(cluster: Cluster, build: string): string {
  const directory = join(cluster.directory, "earlier");
  mkdirSync(directory);
  const { status, stderr } = spawnSync("tar", ["-xzf", join(RELEASES, build), "-C", directory]);
  assert.equal(status, 0, String(stderr));
  symlinkSync(join(PROJECT, "node_modules"), join(directory, "node_modules"));
  return join(directory, "dist/systole.mjs");
}

async function restart(cluster: Cluster, node: ClusterNode, program: string): Promise<void> {
  cluster.signal(node, "SIGTERM");
  assert.equal(await cluster.ended(node), 0, cluster.log(node));
  cluster.start(node, {}, program);
  await cluster.together(...cluster.nodes);
}

/** Powers off the node that runs `app`. It must be fenced, and `app` must fail over, and fail back when the node returns. */
async function failOver(
  cluster: Cluster,
  victim: ClusterNode,
  coordinator: ClusterNode,
  program: string,
): Promise<void> {
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  await cluster.give(coordinator, configuration(cluster, { resources: dummy("app"), constraints: prefer }));
  await cluster.runs(coordinator, "app", (on) => on === victim.name);
  assert.equal((await readStatus(cluster.client(coordinator))).localNode, coordinator.name);
  const since = cluster.watch.events.length;
  await cluster.powerOff(victim);
  await cluster.event(`${victim.name} is fenced`, since, ({ code, node }) => code === "fenced" && node === victim.name);
  await cluster.runs(coordinator, "app", (on) => on !== victim.name);
  cluster.start(victim, {}, program);
  await cluster.together(...cluster.nodes);
  await cluster.runs(coordinator, "app", (on) => on === victim.name);
}

function coordinatorOf(cluster: Cluster, node: ClusterNode): string | undefined {
  return cluster.status(node)?.coordinator;
}

async function upgradeOneByOne(cluster: Cluster, build: string): Promise<void> {
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const earlier = unpack(cluster, build);

  for (const node of cluster.nodes) cluster.start(node, {}, earlier);
  await cluster.together(...cluster.nodes);
  await cluster.give(one, configuration(cluster));
  await cluster.runs(one, "app");
  const changes = new SteadyChanges(cluster);

  await restart(cluster, three, PROGRAM);
  await changes.goesOn(...cluster.nodes);
  assert.notEqual(coordinatorOf(cluster, one), "n3", "who joined last does not coordinate");
  await failOver(cluster, three, one, PROGRAM);

  await restart(cluster, one, PROGRAM);
  await restart(cluster, two, earlier);
  await changes.goesOn(...cluster.nodes);
  assert.notEqual(coordinatorOf(cluster, one), "n2");
  await failOver(cluster, two, one, earlier);

  await restart(cluster, two, PROGRAM);
  await cluster.runs(one, "app", (on) => on === "n2");
  await changes.stop();
}

if (builds.length === 0) test("nodes of two releases form one cluster", { skip: `missing: ${RELEASES}` }, () => {});

for (const build of builds) {
  test(`nodes of ${BUILD.exec(build)?.[1]} and of this release form one cluster, and each fences the other`, async (t) => {
    for (let attempt = 1; ; attempt += 1) {
      const cluster = await Cluster.create(t, { config: LONG_TIMEOUTS });
      try {
        return await upgradeOneByOne(cluster, build);
      } catch (error) {
        const isReleasedDefect = cluster.nodes.some((node) => DIVERGED_AFTER_PAUSE.test(cluster.log(node, 100)));
        if (!isReleasedDefect || attempt === ATTEMPTS) throw error;
        t.diagnostic("A node of the earlier release has exited after a pause. Starting over.");
        for (const node of cluster.nodes) await cluster.powerOff(node);
      }
    }
  });
}

test("a node restarts while its services keep running, and the others are managed meanwhile", async (t) => {
  const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: 2_000 } });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const home = (id: string, node: ClusterNode) =>
    `<rsc_location id="home-${id}" rsc="${id}" node="${node.name}" score="50"/>`;
  const resources = `${dummy("stays")}${dummy("other", "500ms")}`;
  await cluster.give(
    one,
    configuration(cluster, { resources, constraints: home("stays", three) + home("other", two) }),
  );
  await cluster.runs(one, "stays", (on) => on === "n3");
  await cluster.runs(one, "other", (on) => on === "n2");

  const since = cluster.watch.events.length;
  const stopped = await cluster.systole(three, "stop", "--keep-services");
  assert.equal(stopped.code, 0, stopped.err);
  await cluster.together(one, two);
  const moved = await cluster.systole(one, "resource", "move", "other", "n1");
  assert.equal(moved.code, 0, moved.err);
  cluster.start(three);
  await cluster.together(...cluster.nodes);
  await cluster.runs(one, "stays", (on) => on === "n3");
  const status = await cluster.systole(one, "status");
  assert.doesNotMatch(status.out, /maintenance/);
  const about = cluster.watch.events
    .slice(since)
    .filter(({ resource, code }) => resource === "stays" && /^(start|stop)/.test(code));
  assert.deepEqual(about, []);
  assert.ok(!cluster.watch.events.slice(since).some(({ code }) => /fence/.test(code)));

  // It does not come back.
  assert.equal((await cluster.systole(three, "stop", "--keep-services")).code, 0);
  const fenced = await cluster.systole(one, "fence", "n3", "--yes");
  assert.equal(fenced.code, 0, fenced.err);
  await cluster.runs(one, "stays", (on) => on !== "n3");
});
