// Runs the procedures of docs/reference/agents/redis.md on one cluster with a client at work. Each begins where the
// last one ended.
//
// A client keeps writing consecutive numbers. `site.whole()` waits until both replicas can take over, and resolves with
// the primary's node. `site.newlyLost()` lists the acknowledged numbers that a server lacks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGES } from "../docs/database-procedures.ts";
import { eventually } from "../eventually.ts";
import { Client } from "../lab/client.ts";
import { WAIT_MS } from "../lab/cluster.ts";
import { shareDirectory } from "../lab/mounts.ts";
import { recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { Session } from "../lab/session.ts";
import type { Scope } from "../scope.ts";
import { adminCommand, PASSWORD, REDIS, VIRTUAL_IP } from "../soak/databases/database.ts";
import { REDIS_TOOLS } from "../soak/databases/tools.ts";
import { DatabaseSite } from "./database-site.ts";

const skip = requires("namespaces", "overlays", {
  "redis-server": "redis-server",
  nft: "nftables",
});

const CLI = `${adminCommand(REDIS, "127.0.0.1")} -e`;
const PAUSE_MS = 100;
/** A number that only the other database has: the client never counts this far. */
const STRAY_NUMBER = "999999999";

const OTHER_DATABASE = `cd ${REDIS.disk}; rm -r ./*
timeout 60 runuser -u redis -- redis-server --port 0 --unixsocket other.sock &
until redis-cli -e -s other.sock ZADD writes 0 ${STRAY_NUMBER}; do sleep 0.1; done
redis-cli -s other.sock SHUTDOWN SAVE; wait`;

async function copyAgain(site: DatabaseSite): Promise<void> {
  const { cluster } = site;
  const third = cluster.node("n3");
  await site.moveToFirstNode();
  await eventually(() => cluster.sh(third, "systole standby n3 --yes --wait"), "n3 in standby");
  await cluster.sh(third, `${OTHER_DATABASE}\nsystole online n3`);
  await site.statusShows("systole resource reinit kv --node n3");

  await site.follow([PAGES.redis, "new copy"]);

  await site.assertNothingLost();
  assert.equal(await cluster.sh(third, `${CLI} ZSCORE writes ${STRAY_NUMBER}`), "NULL");

  const path = await cluster.sh(third, `ls -d ${REDIS.disk}/dump.rdb.kept-*`);
  assert.ok((await cluster.sh(third, REDIS_TOOLS.readKept(path))).split("\n").includes(STRAY_NUMBER));
  await site.statusShows(path);
}

async function readKeptSnapshot(site: DatabaseSite): Promise<void> {
  const { cluster } = site;
  const third = cluster.node("n3");
  const name = await cluster.sh(third, `cd ${REDIS.disk}; ls dump.rdb.kept-*`);

  const adapt = (script: string) => script.replaceAll("dump.rdb.kept-TIME", name);
  const output = await site.follow([PAGES.redis, "kept snapshot"], { node: third, adapt });

  assert.match(output, /^1$/m, "DBSIZE counts the client's key");
  await cluster.sh(third, `test ! -e ${REDIS.disk}/${name}`);
  await site.assertNothingLost();
}

async function restore(site: DatabaseSite): Promise<void> {
  const { cluster, writer } = site;
  await shareDirectory(cluster, "/srv/backup", "redis");
  const primary = await site.whole();
  const lastKept = await writer.served();
  await cluster.sh(primary, `${CLI} SAVE; cp ${REDIS.disk}/dump.rdb /srv/backup/`);
  const firstLost = await writer.served();

  await site.follow([PAGES.redis, "restore"]);

  const lost = await site.newlyLost();
  assert.ok(lost.includes(firstLost.number));
  assert.ok(Math.min(...lost) > lastKept.number);
}

async function changePassword(scope: Scope, site: DatabaseSite): Promise<void> {
  const { cluster } = site;
  const pids = () => site.onEveryNode(`cat ${REDIS.pidFile}`);
  await site.whole();
  const before = await pids();

  // The site's client has a user of its own, whose password stays.
  const command = [...cluster.enter("client"), "redis-cli", "--no-auth-warning", "-a", PASSWORD, "-h", VIRTUAL_IP];
  const channel = new Session(command, WAIT_MS).channel((session) => session.ask("INCR count", /^\d+$/));
  const counter = new Client([channel], { pauseMs: PAUSE_MS });
  scope.after(() => counter.stop());
  await counter.served();

  await site.follow([PAGES.redis, "password change"]);

  assert.deepEqual(await pids(), before);
  await counter.served();
  await counter.stop();
  assert.equal(counter.failed, 0);
  for (const answer of await site.onEveryNode(`redis-cli AUTH ${PASSWORD}`)) assert.match(answer, /^WRONGPASS/);

  // The replicas log in again, and one of the servers reads its file again.
  await site.request("CLIENT KILL TYPE replica");
  await site.assertNothingLost();
  await eventually(() => cluster.sh(cluster.node("n1"), "systole resource restart kv --node n3 --yes"), "the restart");
  await site.assertNothingLost();
}

test("the procedures of Redis", { skip }, async (t) => {
  const site = new DatabaseSite(await recipeCluster(t), REDIS);
  await site.onEveryNode(`echo 'user application on >${PASSWORD} ~* &* +@all' >> ${REDIS.configuration}`);
  await site.install(t);

  await t.test("a new copy keeps the other database that the replica held", () => copyAgain(site));
  await t.test("a second server reads the kept snapshot", () => readKeptSnapshot(site));
  await t.test("a restore has every write before the backup, and none after it", () => restore(site));
  await t.test("a new password fails no request", (subtest) => changePassword(subtest, site));

  site.assertFollowed("redis-procedures");
});
