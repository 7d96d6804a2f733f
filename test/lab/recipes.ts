// Runs the recipe of a manual page unchanged. A recipe is the `sh` blocks below these comments, in the page's order:
//
//   <!-- not run: recipe, on every node -->
//   <!-- not run: recipe, on one node -->
//
// A further procedure of a page has its own name in place of "recipe". It may also name nodes: "on n2".

import assert from "node:assert/strict";
import { procedureOf, readPage } from "../docs/pages.ts";
import type { Scope } from "../scope.ts";
import { Cluster, type ClusterNode, type ClusterOptions, configuration, PROGRAM } from "./cluster.ts";
import { hostMachines, overlayMachines } from "./machines/overlay.ts";

/** Overlay machines without a running node. */
export async function recipeMachines(
  scope: Scope,
  nodes = 3,
  config: ClusterOptions["config"] = {},
  machines = overlayMachines,
): Promise<Cluster> {
  const cluster = await Cluster.create(scope, { nodes, networks: true, machines, config });
  // The packages are installed already, and no systemd runs.
  for (const name of ["apt-get", "systemctl"]) cluster.addProgram(name, "");
  return cluster;
}

/** A running cluster with only a fence device. `install` runs before the nodes start, and returns their program. */
export async function recipeCluster(
  scope: Scope,
  nodes = 3,
  config: ClusterOptions["config"] = {},
  install = (_cluster: Cluster) => PROGRAM,
): Promise<Cluster> {
  const cluster = await recipeMachines(scope, nodes, config);
  await cluster.startAll(install(cluster));
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources: "" }));
  return cluster;
}

/**
 * Like `recipeCluster`, with two machines that do not see each other's processes. `setUp` runs on each before its node
 * starts.
 */
export async function recipeHosts(scope: Scope, setUp = ""): Promise<Cluster> {
  const cluster = await recipeMachines(scope, 2, { quorum: { twoNode: true } }, hostMachines);
  for (const node of cluster.nodes) await cluster.sh(node, setUp);
  await cluster.startAll();
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources: "" }));
  return cluster;
}

export interface Procedure {
  readonly page: string;
  readonly name: string;
  /** Runs the blocks for one node. Defaults to the first. */
  readonly node?: ClusterNode;
  /** May change each block. */
  readonly adapt?: (script: string, node: ClusterNode) => string;
}

/** Every command must succeed. Resolves with their output. */
export async function followProcedure(cluster: Cluster, procedure: Procedure): Promise<string> {
  const { page, name, node = cluster.node("n1"), adapt = (script) => script } = procedure;
  const nodesAt = (place: string): readonly ClusterNode[] => {
    if (place === "every node") return cluster.nodes;
    return place === "one node" ? [node] : place.split(" ").map((nodeName) => cluster.node(nodeName));
  };

  const steps = readPage(page).blocks.flatMap((block) => {
    const part = procedureOf(block);
    return part?.name === name ? nodesAt(part.place).map((place) => ({ place, text: block.text })) : [];
  });
  assert.ok(steps.length > 0, `${page} has no ${name}`);

  const outputs: string[] = [];
  for (const { place, text } of steps) outputs.push(await cluster.sh(place, adapt(text, place)));
  return outputs.join("\n");
}

/** Follows the recipe of a page, such as docs/agents/nginx.md. */
export async function followRecipe(cluster: Cluster, page: string, adapt = (script: string) => script): Promise<void> {
  await followProcedure(cluster, { page, name: "recipe", adapt });
}
