// Runs `systole drill` on the recipe of PostgreSQL, while a client writes.
//
// A drill moves a service to each standby and back. `drill(words, exitCode)` runs the command. `proven` and `failed`
// list the nodes on which the cluster has recorded a passed or a failed drill.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planDrill } from "../../runtime/client/drill/drill.ts";
import { moveResource } from "../../runtime/client/resources/move.ts";
import { eventually } from "../eventually.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { operatorOf, outcomes } from "./drill-operator.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  nft: "nftables",
});

/** The setting is valid, but names a missing group. Only the next start fails because of it. */
const BREAK_NEXT_START = "echo 'unix_socket_group = absent' > /etc/postgresql/15/main/conf.d/group.conf";

test("a drill of PostgreSQL loses no write", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, cluster.node("n2"), 3);
  const { session, sh, proven, failed, incidents, drill } = operatorOf(cluster);
  await eventually(async () => (await planDrill(session, "db")).plan.skipped.length === 0, "both replicas are ready");

  const psql =
    "PGPASSWORD=my-password /usr/lib/postgresql/15/bin/psql -XAtq 'host=192.0.2.10 user=postgres connect_timeout=2' -c";
  const flag = `${cluster.directory}/drilled`;
  await cluster.sh("client", `${psql} 'CREATE TABLE visits (id int)'`);
  const writes = cluster.sh(
    "client",
    `for id in $(seq 600); do [ ! -e ${flag} ] || break; ${psql} "INSERT INTO visits VALUES ($id)" && echo $id; sleep 0.2; done`,
  );

  const beganEpochMs = Date.now();
  const result = await drill("db-ip", 0).finally(() => cluster.sh("client", `touch ${flag}`));
  assert.deepEqual(outcomes(result), ["n2 proven", "n3 proven", "n1 proven"]);
  assert.equal(result.checks[0]?.url, "postgresql://192.0.2.10:5432");
  assert.deepEqual(await proven("db"), ["n1", "n2", "n3"]);
  assert.deepEqual(await incidents(beganEpochMs), []);

  const acknowledged = (await writes).split("\n");
  const stored = await cluster.sh("client", `${psql} 'SELECT count(*) FROM visits WHERE id IN (${acknowledged})'`);
  assert.equal(Number(stored), acknowledged.length);

  await t.test("a standby that fails during the return gets the blame", async () => {
    const { run } = await planDrill(session, "db", { to: "n3" });
    let mistake: Promise<unknown> | undefined;
    const result = await run({
      onProgress: ({ kind }) => {
        if (kind === "step") mistake ??= cluster.sh(cluster.node("n3"), BREAK_NEXT_START);
      },
    });
    await mistake;

    assert.deepEqual(outcomes(result), ["n3 failed", "n1 returned"], JSON.stringify(result));
    assert.deepEqual([await proven("db"), await failed()], [["n1", "n2"], ["n3"]]);
  });

  await t.test("a move without the role is no success while the primary stays", async () => {
    await sh("systole constraint add db-ip never-on n2");
    const applied = await moveResource(session, "db-clone", { to: "n2" }).apply({ forceSwitchover: true });
    await assert.rejects(applied.settled(), { code: "held" });
  });
});
