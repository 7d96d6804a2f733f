// Nodes of the previous release and of this one read each other's surveys and availability marks.
//
// A survey lists a resource's files, so that nodes can be compared. A mark is an entry of the availability record.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { AvailabilityReport } from "../../runtime/client/diagnostics/availability.ts";
import type { ComparisonReport } from "../../runtime/client/diagnostics/compare.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy, PROGRAM, pairs } from "../lab/cluster.ts";
import { attempt, outputOf } from "../lab/command.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";

/** A service whose survey has details: its file is in a private directory. */
function surveyedService(cluster: Cluster): string {
  const directory = join(cluster.directory, "settings");
  mkdirSync(directory, { mode: 0o700 });
  const file = join(directory, "site.conf");
  writeFileSync(file, "port 80\n");

  const parameters = pairs("site", { program: "/bin/sleep", arguments: "infinity", configurationFiles: file });
  return `<primitive id="site" class="ocf" provider="systole" type="process"><instance_attributes id="site-params">${parameters}</instance_attributes></primitive>`;
}

const location = (id: string, node: string) =>
  `<rsc_location id="${id}-home" rsc="${id}" node="${node}" score="INFINITY"/>`;

async function ask<Result>(program: string, node: ClusterNode, command: string): Promise<Result> {
  const result = await attempt([process.execPath, program, command, "--json", "--socket", node.socketPath]);
  return JSON.parse(outputOf(result, command));
}

/** The marks in the node's file, without the last line, which may be incomplete. */
function marksOf(node: ClusterNode): Set<object> {
  const lines = readFileSync(join(node.directory, "state/availability.jsonl"), "utf8").split("\n").slice(0, -1);
  return new Set(lines.filter((line) => line !== "").map((line) => JSON.parse(line)));
}

test("a cluster of two releases", { skip: releaseMissing(LATEST_RELEASE) }, async (t) => {
  const earlier = releaseProgram(LATEST_RELEASE);
  const cluster = await Cluster.create(t);
  const remotes = await RemoteNodes.create(cluster, { count: 2 });
  const [old, fresh, third] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const [oldRemote, freshRemote] = remotes.nodes;
  assert.ok(oldRemote && freshRemote);

  cluster.start(old, {}, earlier);
  for (const node of [fresh, third]) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const resources = `${remotes.connections()}${surveyedService(cluster)}<group id="shop">${dummy("ip")}${dummy("mail")}</group>`;
  // Each remote node has an owner of the other release.
  const constraints = location("site", "n2") + location("shop", "n2") + location("r1", "n2") + location("r2", "n1");
  await cluster.give(old, configuration(cluster, { resources, constraints }));
  await remotes.start(oldRemote, {}, earlier);
  await remotes.start(freshRemote);
  for (const node of remotes.nodes) await remotes.join(node, fresh);
  await remotes.online(fresh, ...remotes.nodes);
  for (const id of ["site", "mail"]) await cluster.runs(fresh, id, (on) => on === "n2");

  const programs = [[earlier, old] as const, [PROGRAM, fresh] as const];

  await t.test("both compare the files of all nodes", async () => {
    for (const [program, node] of programs) {
      const { comparisons } = await ask<ComparisonReport>(program, node, "compare");
      assert.deepEqual(
        comparisons.map(({ standby, paths, differences, limits }) => [standby, paths, ...differences, ...limits]),
        ["n1", "n3", "r1", "r2"].map((standby) => [standby, 2]),
        node.name,
      );
    }
  });

  await t.test("both keep the same marks", async () => {
    await cluster.sh(fresh, "systole resource stop mail; systole resource start mail");
    await cluster.sh(fresh, "systole standby n2 --yes --wait");

    await eventually(() => {
      const marks = marksOf(old);
      assert.deepEqual(marks, marksOf(fresh));
      return ["isLeftOut", "prerequisites"].every((member) => [...marks].some((mark) => member in mark));
    }, "both have the same marks");

    for (const [program] of programs) {
      for (const node of [old, fresh]) {
        const { services } = await ask<AvailabilityReport>(program, node, "availability");
        const outages = (id: string) => services.find((service) => service.id === id)?.planned.outages;
        assert.deepEqual([outages("ip"), outages("mail")], [1, 2], `${program} on ${node.name}`);
      }
    }
  });
});
