// A running three-node cluster with a spare fourth machine, for tests of member and key changes.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { Cluster, type ClusterNode, configuration, dummy } from "../lab/cluster.ts";

/** The first three nodes run the service `app`. The file of the fourth names all four. */
export async function threeOfFour(
  t: Parameters<typeof Cluster.create>[0],
  options: Record<string, string> = {},
  prepare = (_nodes: readonly ClusterNode[]): void => {},
) {
  const cluster = await Cluster.create(t, { nodes: 4, losesNodes: true });
  const [one, two, three, four] = cluster.nodes;
  assert.ok(one && two && three && four);
  for (const node of [one, two, three]) {
    const config: { nodes: unknown[] } = JSON.parse(readFileSync(node.configPath, "utf8"));
    cluster.configure(node, { nodes: config.nodes.slice(0, 3), keyFile: ownKey(cluster, node) });
  }
  cluster.configure(four, { keyFile: ownKey(cluster, four) });
  prepare([one, two, three]);
  for (const node of [one, two, three]) cluster.start(node);
  await cluster.together(one, two, three);
  const withFour = configuration(cluster, { resources: dummy("app", "10s"), options });
  await cluster.give(one, withFour.replace(/<node id="4".*?(\/>|<\/node>)/, ""));
  await cluster.runs(one, "app");
  return { cluster, one, two, three, four };
}

export function keyFileOf(node: ClusterNode): string {
  return join(node.directory, "own.key");
}

/** Copies the shared key into a separate file for the node. */
function ownKey(cluster: Cluster, node: ClusterNode): string {
  writeFileSync(keyFileOf(node), readFileSync(join(cluster.directory, "cluster.key")), { mode: 0o600 });
  return basename(keyFileOf(node));
}

export function namesIn(node: ClusterNode): string[] {
  const { nodes }: { nodes: { name: string }[] } = JSON.parse(readFileSync(node.configPath, "utf8"));
  return nodes.map(({ name }) => name);
}

/** The arguments of `systole member add` for this name, with the test cluster's addresses for this id. */
export function memberAddArgs(name: string, id: number): string[] {
  return ["member", "add", name, "--address", `127.30.0.${id}`, "--address", `127.40.0.${id}`];
}

export async function mustRun(cluster: Cluster, node: ClusterNode, ...args: readonly string[]): Promise<string> {
  const { code, out, err } = await cluster.systole(node, ...args);
  assert.equal(
    code,
    0,
    `systole ${args.join(" ")}: ${err}\n${cluster.nodes.map((each) => cluster.log(each, 8)).join("\n\n")}`,
  );
  return out;
}

export async function stop(cluster: Cluster, node: ClusterNode): Promise<void> {
  cluster.signal(node, "SIGTERM");
  assert.equal(await cluster.ended(node), 0, cluster.log(node));
}
