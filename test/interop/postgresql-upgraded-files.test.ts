// Tests a database on a node whose package is upgraded: its file helpers must come from the release that it runs.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../docs/pages.ts";
import type { Cluster } from "../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", { pg_ctlcluster: "postgresql" });

/** Points the link `current` at a new copy of the release, as the package does. Returns the program there. */
function install({ directory }: Cluster, name: string): string {
  const [copy, current] = [join(directory, name), join(directory, "current")];
  mkdirSync(copy);
  for (const part of ["dist", "package.json"]) cpSync(join(ROOT, part), join(copy, part), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));

  rmSync(current, { force: true });
  symlinkSync(name, current);
  return join(current, "dist/systole.mjs");
}

test("after an upgrade of its files, a node still starts, monitors and stops a database", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, { quorum: { twoNode: true } }, (fresh) => install(fresh, "copy.old"));
  const [one, two] = [cluster.node("n1"), cluster.node("n2")];
  install(cluster, "copy.new");
  // Like a helper with another protocol.
  writeFileSync(join(cluster.directory, "copy.new/dist/file-helper.mjs"), "process.exit(1);");

  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, one, 2);
  await cluster.sh(two, "systole standby n2 --wait --force; systole online n2");
  await promotedOn(cluster, one, 2);
  assert.doesNotMatch(cluster.log(one, 10_000) + cluster.log(two, 10_000), /file helper/);
});
