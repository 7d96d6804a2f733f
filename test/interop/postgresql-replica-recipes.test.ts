// Runs the recipes of docs/operate/replication.md for a read-only address and a nightly backup unchanged, and follows
// both through a switchover, unfit replicas, their return and a failover.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PROCEDURES } from "../docs/database-procedures.ts";
import { eventually } from "../eventually.ts";
import { assertHealthy, followProcedure, followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", { pg_ctlcluster: "postgresql" });
const BIN = "/usr/lib/postgresql/15/bin";

test("a read-only address and a nightly backup follow the replicas", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  const [one, two, three] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const sql = (host: string, text: string) =>
    cluster.sh(
      "client",
      `PGPASSWORD=my-password ${BIN}/psql -XAtq 'host=${host} user=postgres connect_timeout=3' -c "${text}"`,
    );
  const readsFrom = (role: "replica" | "primary") =>
    eventually(
      async () => (await sql("192.0.2.11", "SELECT pg_is_in_recovery()")) === (role === "replica" ? "t" : "f"),
      `the read-only address is on a ${role}`,
    );
  const bothRunOn = async (name: string) => {
    for (const id of ["db-read", "db-backup"]) await cluster.runs(two, id, (on) => on === name);
    await readsFrom("replica");
  };

  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, one, 3);
  await assertHealthy((script) => cluster.attempt(one, script));
  await sql("192.0.2.10", "CREATE TABLE patients AS SELECT 1 AS id");
  for (const [page, name] of PROCEDURES["postgresql-replica-recipes"]) {
    const output = await followProcedure(cluster, {
      page,
      name,
      adapt: (text) => `exec 2>&1\n${text}`,
    });
    assert.doesNotMatch(output, /^Warning:/m);
  }
  await readsFrom("replica");
  await assertHealthy((script) => cluster.attempt(one, script));

  // Their preferences are stronger than any promotion score, and still promote nothing.
  for (const id of ["db-read", "db-backup"])
    await cluster.sh(one, `systole constraint add ${id} prefers n2 3000 --wait`);
  await bothRunOn("n2");
  assert.equal((await promotedOn(cluster, two, 3)).name, "n1");

  await cluster.sh(one, `systole resource update db-backup --param arguments=$(date -d '15 seconds' +%T) --yes --wait`);
  const dump = await eventually(() => cluster.sh(two, "cat /var/backups/db/*.sql"), "a dump");
  for (const object of ["TABLE public.patients", "DATABASE shop", "ROLE shop"])
    assert.ok(dump.includes(`CREATE ${object}`), object);
  for (const node of [one, three]) assert.equal(await cluster.sh(node, "ls /var/backups/db"), "");

  await cluster.sh(
    one,
    "systole resource update db --param synchronous=preferred --yes --wait; systole standby n3 --yes --wait",
  );
  await eventually(
    () => cluster.sh(one, "systole resource move db-clone n2 --promoted --yes").then(() => true),
    "a switchover",
  );
  await cluster.sh(one, "systole resource clear db-clone --yes");
  await bothRunOn("n1");

  // The only replica keeps running, but cannot replicate.
  const hba = "/etc/postgresql/15/main/pg_hba.conf";
  const reload =
    "SELECT pg_reload_conf(); SELECT pg_sleep(1); SELECT pg_terminate_backend(pid) FROM pg_stat_replication";
  await cluster.sh(two, `sed -i '1i host replication all all reject' ${hba}`);
  await sql("192.0.2.10", reload);
  await readsFrom("primary");
  await eventually(
    async () => (await cluster.attempt(one, "pgrep -u postgres -f '[/]bin/db-backup'")).code === 1,
    "no backup",
  );
  assert.match(await cluster.sh(one, "systole status"), /asynchronous until a replica confirms commits/);

  await cluster.sh(two, `sed -i 1d ${hba}`);
  await sql("192.0.2.10", reload);
  await bothRunOn("n1");

  await eventually(async () => /n2: synchronous/.test(await cluster.sh(one, "systole status")), "synchronous commits");
  assert.match(await cluster.sh(one, "systole resource reinit db --node n1 --yes"), /Commits wait for some seconds/);
  await cluster.sh(one, "systole online n3");
  await eventually(async () => /replicas in sync 2/.test(await cluster.sh(one, "systole status")), "two replicas");

  await cluster.powerOff(two);
  const { name } = await promotedOn(cluster, one, 2, (node) => node !== "n2");
  for (const id of ["db-read", "db-backup"]) await cluster.runs(one, id, (on) => on === (name === "n1" ? "n3" : "n1"));
  await readsFrom("replica");
});
