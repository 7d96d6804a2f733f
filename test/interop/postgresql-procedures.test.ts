// Runs the procedures of docs/operate/replication.md, docs/operate/switchover.md and
// docs/reference/agents/postgresql.md on one cluster with a client at work. Each begins with the primary on n1.
//
// A client keeps writing consecutive numbers. `site.whole()` waits until both replicas can take over, and resolves with
// the primary's node. `site.newlyLost()` lists the acknowledged numbers that a server lacks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGES } from "../docs/database-procedures.ts";
import { eventually } from "../eventually.ts";
import { recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { PGDATA, POSTGRESQL } from "../soak/databases/database.ts";
import { POSTGRESQL_TOOLS } from "../soak/databases/tools.ts";
import { DatabaseSite } from "./database-site.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  nft: "nftables",
});

/** So the other procedures show that the rights of this role suffice for a rewind and a copy. */
async function checkLogins(site: DatabaseSite): Promise<void> {
  await site.whole();

  const logins = await site.request("SELECT usename, ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid);");

  assert.equal(logins, "replicator|t\nreplicator|t");
}

async function switchOver(site: DatabaseSite): Promise<void> {
  await site.moveToFirstNode();

  await site.follow([PAGES.switchover, "switchover"]);

  await site.assertNothingLost();
  assert.equal((await site.whole()).name, "n2");
  await site.cluster.sh(site.cluster.node("n1"), "systole resource clear db-clone");
}

async function copyAgain(site: DatabaseSite): Promise<void> {
  const { cluster } = site;
  const directoryId = () => cluster.sh(cluster.node("n2"), `stat -c %i ${PGDATA}`);
  await site.moveToFirstNode();
  const before = await directoryId();

  await site.follow([PAGES.replication, "new copy"]);

  await eventually(async () => (await directoryId()) !== before, "n2 has a new data directory");
  await site.assertNothingLost();
}

async function promoteByHand(site: DatabaseSite): Promise<void> {
  await site.moveToFirstNode();

  await site.follow([PAGES.replication, "manual promotion"]);

  await site.assertNothingLost();
  assert.equal((await site.whole()).name, "n2");
}

/** n2 misses some writes, and is then the only node that may run the database. Resolves with the lost numbers. */
async function acceptLoss(site: DatabaseSite): Promise<number[]> {
  const { cluster, writer } = site;
  const systole = (words: string) => eventually(() => cluster.sh(cluster.node("n1"), `systole ${words}`), words);
  await site.moveToFirstNode();
  await site.onEveryNode(`rm -rf ${POSTGRESQL_TOOLS.keptCopies}`);

  const lastKept = await writer.served();
  await site.assertNothingLost();
  await systole("standby n2 --yes --wait");
  const firstLost = await writer.served();
  for (const name of ["n3", "n1"]) await systole(`standby ${name} --yes --force-switchover --wait`);
  await systole("online n2");
  await site.statusShows("systole resource action db accept-loss --node n2");

  await site.follow([PAGES.replication, "accepted loss"]);

  await cluster.runs(cluster.node("n1"), "db-ip", (name) => name === "n2");
  for (const name of ["n1", "n3"]) await systole(`online ${name}`);
  const lost = await site.newlyLost();
  assert.ok(lost.includes(firstLost.number));
  assert.ok(Math.min(...lost) > lastKept.number);
  return lost;
}

async function readKeptCopy(site: DatabaseSite, lost: readonly number[]): Promise<void> {
  const { cluster } = site;
  const first = cluster.node("n1");
  const path = await cluster.sh(first, `ls -d ${POSTGRESQL_TOOLS.keptCopies}`);
  await site.statusShows(path);

  const adapt = (script: string) => script.replace(`${PGDATA}.kept-TIME`, path);
  await site.follow([PAGES.replication, "kept copy"], { adapt });

  const numbers = (await cluster.sh(first, "cat /var/lib/postgresql/salvage.sql")).split("\n");
  assert.deepEqual(
    lost.filter((number) => !numbers.includes(`${number}`)),
    [],
  );

  await site.follow([PAGES.replication, "kept copy removal"], { adapt });

  await cluster.sh(first, `test ! -e ${path}`);
  await site.assertNothingLost();
}

test("the procedures of a replicated PostgreSQL", { skip }, async (t) => {
  const site = new DatabaseSite(await recipeCluster(t), POSTGRESQL);
  await site.install(t);

  await t.test("the replicas log in with the replication role and TLS", () => checkLogins(site));
  await t.test("a switchover loses no commit", () => switchOver(site));
  await t.test("a new copy loses no commit", () => copyAgain(site));
  await t.test("a manual promotion is adopted, and loses no commit", () => promoteByHand(site));
  await t.test("the commits of an accepted loss can be read from a kept copy", async () =>
    readKeptCopy(site, await acceptLoss(site)),
  );

  site.assertFollowed("postgresql-procedures");
});
