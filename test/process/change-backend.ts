// Performs the backend change of docs/topics/backends.md on a running cluster, and checks its invariants.

import assert from "node:assert/strict";
import { processFacts } from "../../runtime/os/processes/find.ts";
import { type Cluster, type ClusterNode, configuration, dummy, processesOf } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

/** Runs a command that must succeed, and returns its output. */
export async function mustRun(cluster: Cluster, node: ClusterNode, ...args: readonly string[]): Promise<string> {
  const { code, out, err } = await runCommand(cluster, node, ...args);
  assert.equal(code, 0, `${args.join(" ")}: ${out}${err}`);
  return out;
}

/** Every service process on every node, by pid and start time. An equal list means that no process was interrupted. */
export async function services(cluster: Cluster): Promise<readonly string[]> {
  const found = await Promise.all(cluster.nodes.map((node) => processesOf(cluster, node, "sleep infinity")));
  return found.map(
    (pids, at) => `${cluster.nodes[at]?.name}: ${pids.map((pid) => `${pid}/${processFacts(pid)?.startTicks}`)}`,
  );
}

/** One service for each node. */
function oneEach(cluster: Cluster): string {
  const home = (name: string) => `<rsc_location id="home-${name}" rsc="app-${name}" node="${name}" score="50"/>`;
  return configuration(cluster, {
    resources: cluster.nodes.map(({ name }) => dummy(`app-${name}`, "10s")).join(""),
    constraints: cluster.nodes.map(({ name }) => home(name)).join(""),
  });
}

/** Starts all nodes with a service on each. Resolves with the processes of the services. */
export async function begin(cluster: Cluster): Promise<readonly string[]> {
  const [one] = cluster.nodes;
  assert.ok(one);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await cluster.give(one, oneEach(cluster));
  for (const { name } of cluster.nodes) await cluster.runs(one, `app-${name}`, (on) => on === name);
  return await services(cluster);
}

/** The fencing events from index `since` on. */
export function fences(cluster: Cluster, since: number): readonly string[] {
  return cluster.watch.events.slice(since).flatMap(({ kind, text }) => (kind === "fence" ? [text] : []));
}

/**
 * Performs all steps. `changes` apply to each node's configuration. Fails if a service process exits or a node is
 * fenced.
 */
export async function changeBackend(
  cluster: Cluster,
  changes: (node: ClusterNode) => Readonly<Record<string, unknown>>,
): Promise<void> {
  const [one] = cluster.nodes;
  assert.ok(one);
  const before = await services(cluster);
  const since = cluster.watch.events.length;
  await mustRun(cluster, one, "maintenance", "on");
  for (const node of cluster.nodes) {
    await mustRun(cluster, node, "stop");
    assert.equal(await cluster.ended(node), 0, cluster.log(node));
    cluster.configure(node, changes(node));
    await mustRun(cluster, node, "node", "--check", node.configPath);
  }
  assert.deepEqual(await services(cluster), before, "stopped nodes leave their services running");
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await mustRun(cluster, one, "maintenance", "off");
  for (const { name } of cluster.nodes) await cluster.runs(one, `app-${name}`, (on) => on === name);
  assert.deepEqual(await services(cluster), before, "the same processes run on");
  assert.deepEqual(fences(cluster, since), []);
}
