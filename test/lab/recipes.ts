// Runs the recipe of a manual page unchanged. A recipe is the `sh` blocks below these comments, in the page's order:
//
//   <!-- not run: recipe, on every node -->
//   <!-- not run: recipe, on one node -->

import assert from "node:assert/strict";
import { readPage } from "../docs/pages.ts";
import type { Scope } from "../scope.ts";
import { Cluster, type ClusterOptions, configuration, PROGRAM } from "./cluster.ts";
import { overlayMachines } from "./machines/overlay.ts";

const RECIPE_NOTE = /^recipe, on (every|one) node$/;

/** Overlay machines without a running node. */
export async function recipeMachines(scope: Scope, nodes = 3, config: ClusterOptions["config"] = {}): Promise<Cluster> {
  const cluster = await Cluster.create(scope, { nodes, networks: true, machines: overlayMachines, config });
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

/** Follows a page, such as docs/agents/nginx.md. Every command must succeed. `adapt` may change each block. */
export async function followRecipe(cluster: Cluster, page: string, adapt = (script: string) => script): Promise<void> {
  const blocks = readPage(page).blocks.filter(({ note }) => RECIPE_NOTE.test(note?.value ?? ""));
  assert.ok(blocks.length > 0, `${page} has no recipe`);
  for (const block of blocks) {
    const nodes = block.note?.value.includes("every") ? cluster.nodes : cluster.nodes.slice(0, 1);
    for (const node of nodes) await cluster.sh(node, adapt(block.text));
  }
}
