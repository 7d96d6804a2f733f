// Runs the recipe of docs/reference/agents/postgresql.md unchanged, then the recovery procedures for a broken standby
// and for lost data.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { assertHealthyWhenUntidy, followHealthyRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  nft: "nftables",
});
const DATA = "/var/lib/postgresql/15/main";
/** The `psql` in PATH is a Perl wrapper, too costly for polling. */
const PSQL = "/usr/lib/postgresql/15/bin/psql";
const CUT = `nft 'add table ip cut; add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in ip saddr 192.0.2.1-192.0.2.3 drop'`;

test("the recipe of postgresql, a re-created standby, a pulled cable, a refused switchover and an accepted loss", {
  skip,
}, async (t) => {
  const cluster = await recipeCluster(t);
  const [one, two, three] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const sql = (text: string) =>
    cluster.sh(
      "client",
      `PGPASSWORD=my-password ${PSQL} -XAtq 'host=192.0.2.10 user=postgres connect_timeout=9' -c "${text}"`,
    );
  const shows = (node: ClusterNode, pattern: RegExp) =>
    eventually(async () => pattern.test(await cluster.sh(node, "systole status")), `status shows ${pattern}`);
  await followHealthyRecipe(cluster, "docs/reference/agents/postgresql.md", () => promotedOn(cluster, two, 3));
  const active = await promotedOn(cluster, two, 3);
  const onActive = (script: string) => cluster.attempt(active, script);
  await assertHealthyWhenUntidy(onActive, "db", "/etc/postgresql/15/main/postgresql.conf", "work_mem = 8MB");
  await sql("CREATE TABLE patients AS SELECT 1 AS id");

  // A changed parameter restarts every instance, also the one that is demoted first.
  await cluster.sh(one, "systole resource update db --param port=5432 --yes --wait");
  await promotedOn(cluster, two, 3);
  await cluster.sh(one, `systole resource move db-clone n1 --promoted --yes; systole resource clear db-clone --yes`);
  await eventually(() => sql("SELECT 1"), "the database after the restart");

  // The standby command is refused until the former primary confirms commits.
  await eventually(async () => (await cluster.attempt(one, "systole standby n3 --wait")).code === 0, "n3 in standby");
  await cluster.sh(
    three,
    `rm -r ${DATA}; runuser -u postgres -- /usr/lib/postgresql/15/bin/initdb -N -D ${DATA}; touch ${DATA}/mine; echo n3 > ${DATA}/server.crt`,
  );
  await cluster.sh(one, "systole online n3");
  await shows(one, /resource reinit db --node n3/);
  await cluster.sh(one, "systole resource reinit db --node n3 --yes");
  await promotedOn(cluster, two, 3);
  await cluster.sh(three, `test -f ${DATA}.kept-*/mine`);
  assert.equal(await cluster.sh(three, `cat ${DATA}/server.crt`), "n3");

  // Replication uses the same cable. Only n3 may get the address, because the next step moves it to n2.
  await cluster.sh(one, "systole constraint add db-ip never-on n2 --id not-n2");
  // The rewind needs the last checkpoint, which is then in an earlier segment.
  await sql("CHECKPOINT; SELECT pg_switch_wal(); UPDATE patients SET id = 1");
  cluster.networks?.cable(one.id, "service", false);
  await cluster.runs(two, "db-ip", (on) => on === "n3");
  await eventually(() => sql("UPDATE patients SET id = 1").then(() => true), "a write without the cable");
  cluster.networks?.cable(one.id, "service", true);
  await cluster.sh(one, "systole constraint remove not-n2 --yes");
  assert.equal((await promotedOn(cluster, two, 3)).name, "n3");
  await cluster.sh(one, `! test -e ${DATA}.kept-*`);

  await cluster.sh(one, "systole resource move db-clone n2 --promoted --yes; systole resource clear db-clone --yes");
  assert.equal((await promotedOn(cluster, one, 3)).name, "n2");
  await eventually(() => sql("INSERT INTO patients VALUES (2)").then(() => true), "a write after the switchover");
  const lastId = `runuser -u postgres -- ${PSQL} -XAtc 'SELECT max(id) FROM patients'`;
  await eventually(async () => (await cluster.sh(three, lastId)) === "2", "that write on n3");

  // From here on, only n1 confirms commits.
  await cluster.sh(three, CUT);
  await sql("INSERT INTO patients VALUES (3)");
  assert.equal((await cluster.attempt(one, "systole resource move db-clone n3 --promoted --yes")).code, 1);
  assert.match((await cluster.attempt(one, "systole standby n1 --json")).out, /"code":"vetoed"/);
  await cluster.sh(one, "systole standby n1 --wait --force");
  await cluster.powerOff(two);
  await shows(one, /accept-loss --node n3/);
  assert.equal(await cluster.sh(three, "runuser -u postgres -- psql -XAtc 'SELECT pg_is_in_recovery()'"), "t");

  // The only standby with the last commit returns as a file copy of unknown age.
  await cluster.sh(one, `cp -a ${DATA} ${DATA}.backup; rm -r ${DATA}; mv ${DATA}.backup ${DATA}; systole online n1`);
  await shows(one, /restored from a backup/);

  await cluster.sh(three, "nft delete table ip cut; systole resource action db accept-loss --node n3 --yes");
  assert.equal(await eventually(() => sql("SELECT max(id) FROM patients"), "the accepted data"), "2");
});
