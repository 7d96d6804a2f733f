// Removes a table's file from a PostgreSQL standby that is down.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compareFiles } from "../../runtime/client/diagnostics/compare.ts";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { operatorOf } from "./drill-operator.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  nft: "nftables",
});

const PSQL = "runuser -u postgres -- /usr/lib/postgresql/15/bin/psql -XAtq -v ON_ERROR_STOP=1";

test("a table's file that is lost while the standby is down, and recreated by replay, is damage", {
  skip,
}, async (t) => {
  const cluster = await recipeCluster(t);
  const [primary, damaged] = [cluster.node("n1"), cluster.node("n2")];
  const sql = (node: ClusterNode, text: string) => cluster.sh(node, `cd /; ${PSQL} -c "${text}"`);
  const rowsOf = (table: string) => sql(damaged, `SELECT count(*) FROM ${table}`);
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, damaged, 3);

  // 2260 rows fill exactly ten pages.
  await sql(primary, "CREATE TABLE lost AS SELECT generate_series(1, 2260) id; CREATE TABLE queue AS TABLE lost");
  await sql(primary, "CHECKPOINT");
  await sql(primary, "DELETE FROM queue");
  await eventually(async () => (await rowsOf("queue")) === "0", "replay");
  const file = await sql(damaged, "SELECT current_setting('data_directory') || '/' || pg_relation_filepath('lost')");

  await cluster.sh(primary, "systole standby n2 --yes --wait");
  await cluster.sh(damaged, `rm ${file}`);
  await sql(primary, "INSERT INTO lost VALUES (0)");
  // A refilled table and a new one have empty pages on disk too.
  await sql(primary, "VACUUM queue");
  await sql(primary, "INSERT INTO queue SELECT generate_series(1, 2260); CREATE TABLE young AS TABLE queue");
  await cluster.sh(primary, "systole online n2 --yes --wait");
  await eventually(async () => (await rowsOf("young")) === "2260", "replay");
  assert.equal(await rowsOf("lost"), "1");

  // On a busy machine, a scan may give up.
  const { session } = operatorOf(cluster);
  const differences = await eventually(async () => {
    const { comparisons } = await compareFiles(session, "db");
    const found = comparisons.flatMap((pair) =>
      pair.differences.map(({ code, node, path }) => `${code} ${node} ${path}`),
    );
    return found.length > 0 ? found : undefined;
  }, "a scan finds the loss");
  assert.deepEqual(differences, [`damaged n2 ${file}`]);

  // If the damaged standby is promoted for want of another copy, it stays degraded until the table is repaired.
  const isDegraded = async () => {
    const { resources } = JSON.parse(await cluster.sh(damaged, "systole status --json"));
    return JSON.stringify(resources).includes(file);
  };
  await eventually(isDegraded, "the monitor knows");
  await cluster.sh(damaged, "systole resource ban db-clone n3 --promoted --yes --wait");
  await cluster.powerOff(primary);
  await cluster.runs(damaged, "db-ip", (node) => node === "n2");
  await cluster.sh(damaged, "systole resource cleanup db --wait");
  assert.ok(await isDegraded());

  await sql(damaged, "DROP TABLE lost");
  await eventually(async () => !(await isDegraded()), "the repair shows");
});
