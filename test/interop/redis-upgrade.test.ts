// Tests Redis during a rolling upgrade from the previous release.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";
import { clientOn, pollUntil, promotable, promotedOn } from "./replicated.ts";

const skip =
  releaseMissing(LATEST_RELEASE) ||
  requires("namespaces", { "redis-server": "redis-server", "redis-cli": "redis-tools" });

test("running servers are adopted, and fail over between the releases in both directions", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true, losesNodes: true });
  const earlier = releaseProgram(LATEST_RELEASE);
  const directory = join(cluster.directory, "redis");
  mkdirSync(directory);
  // The servers of all nodes share this machine's disk, so they persist nothing.
  const file = join(directory, "redis.conf");
  const diskless = 'save ""\nrepl-diskless-sync-delay 0\nrepl-diskless-load swapdb';
  writeFileSync(file, `protected-mode no\ndir ${directory}\n${diskless}\n`);
  for (const node of cluster.nodes) cluster.start(node, {}, earlier);
  await cluster.together(...cluster.nodes);
  const addresses = cluster.nodes.map(({ id, name }) => `${name}=10.99.1.${id}`).join(" ");
  const resources = promotable("redis", { configuration: file, addresses, user: "root" });
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources }));

  const redis = (node: ClusterNode, ...words: readonly string[]) => clientOn(cluster, node, "redis-cli", ...words);
  let writes = 0;
  const write = async (primary: ClusterNode): Promise<void> => {
    writes += 1;
    await pollUntil("the primary", () => redis(primary, "ROLE")?.split("\n")[0], "master");
    assert.equal(redis(primary, "INCR", "count"), `${writes}`);
    for (const node of cluster.nodes) await pollUntil(node.name, () => redis(node, "GET", "count"), `${writes}`);
  };
  const upgrade = async (node: ClusterNode): Promise<void> => {
    const processId = () => /process_id:\d+/.exec(redis(node, "INFO", "server") ?? "")?.[0];
    const before = processId();
    await cluster.systole(node, "stop", "--keep-services");
    await cluster.ended(node);
    cluster.start(node);
    await cluster.together(...cluster.nodes);
    await promotedOn(cluster, node, 3);
    assert.equal(processId(), before);
  };
  /**
   * Cuts the primary's power, and expects one of `successors` to be promoted. The lost node comes back with `program`.
   */
  const failOver = async (primary: ClusterNode, successors: [ClusterNode, ...ClusterNode[]], program?: string) => {
    await cluster.powerOff(primary);
    const successor = await promotedOn(cluster, successors[0], 2, (on) => on !== primary.name);
    assert.ok(successors.includes(successor), `${successor.name} is promoted`);
    cluster.start(primary, {}, program);
    await cluster.together(...cluster.nodes);
    await promotedOn(cluster, successor, 3);
    await write(successor);
  };

  const first = await promotedOn(cluster, cluster.node("n1"), 3);
  const [second, third] = cluster.nodes.filter((node) => node !== first);
  assert.ok(second && third);
  const prefer = ({ name }: ClusterNode, score: number) =>
    `<rsc_location id="prefer-${name}" rsc="db-everywhere" role="Promoted" node="${name}" score="${score}"/>`;
  await cluster.give(first, configuration(cluster, { resources, constraints: prefer(second, 60) + prefer(third, 50) }));
  await write(first);
  await upgrade(second);
  await failOver(first, [second], earlier);
  await failOver(second, [third]);
  await upgrade(third);
  // Both directions are covered above. Here either replica may win, as long as it has all writes.
  await failOver(third, [second, first]);
});
