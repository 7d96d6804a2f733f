// Runs the procedures of docs/reference/agents/postgresql-operations.md on one cluster with a client at work. Only
// example values are replaced: a node's name and a time. Each procedure begins where the last one ended.
//
// A client keeps writing consecutive numbers. `site.whole()` waits until both replicas can take over, and resolves with
// the primary's node. `site.newlyLost()` lists the acknowledged numbers that a server lacks.

import assert from "node:assert/strict";
import { homedir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { PAGES } from "../docs/database-procedures.ts";
import { readPage } from "../docs/pages.ts";
import { openingScript, overlayScript, shareDirectory } from "../lab/mounts.ts";
import { recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { PGDATA, POSTGRESQL, POSTGRESQL_BIN, VIRTUAL_IP } from "../soak/databases/database.ts";
import { POSTGRESQL_TOOLS } from "../soak/databases/tools.ts";
import { DatabaseSite, sql } from "./database-site.ts";

/** `.ci/install` creates it. */
const NEW_POSTGRESQL = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "systole/postgresql-18.6");
const EXAMPLE_TIME = "2026-03-01 09:30:00+00";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  pgbackrest: "pgbackrest",
});
const skipMajor = requires({
  [join(NEW_POSTGRESQL, "bin/pg_upgrade")]: "none; .ci/install gets it from conda-forge if micromamba is installed",
});

/** Stands in for the packages. Like dpkg, it renames a new file over the program of a running server. */
const APT_GET = `case "$*" in
*postgresql-15) cd ${POSTGRESQL_BIN}; cp -p postgres postgres.new; mv postgres.new postgres ;;
*postgresql-18) mkdir /usr/lib/postgresql/18; mount --bind ${NEW_POSTGRESQL} /usr/lib/postgresql/18 ;;
esac`;

async function follow(site: DatabaseSite, name: string, adapt = (script: string) => script): Promise<void> {
  const node = await site.whole();
  const onNode = (script: string) => adapt(script).replace("--node n1", `--node ${node.name}`);
  await site.follow([PAGES.operations, name], { node, adapt: onNode });
  await site.whole();
}

async function changePassword(site: DatabaseSite): Promise<void> {
  const pids = () => site.onEveryNode(`head -1 ${POSTGRESQL.pidFile}`);
  // The first commit needs only one standby. The other may still be copying.
  await site.whole();
  const before = await pids();

  await follow(site, "password change");

  const withOldPassword = await site.cluster.attempt(
    site.cluster.node("n2"),
    `PGPASSWORD=my-password ${POSTGRESQL_BIN}/psql -h ${VIRTUAL_IP} -U replicator postgres`,
  );
  assert.match(withOldPassword.err, /password authentication failed/);
  assert.deepEqual(await pids(), before);
  await site.assertNothingLost();
}

/** The standbys reconnect after their restarts, so this also shows that the new password works. */
async function upgradeMinor(site: DatabaseSite): Promise<void> {
  const isCurrent = `test /proc/$(head -1 ${POSTGRESQL.pidFile})/exe -ef ${POSTGRESQL_BIN}/postgres && echo new || echo old`;

  await follow(site, "minor upgrade");

  assert.deepEqual(await site.onEveryNode(`runuser -u postgres -- sh -c '${isCurrent}'`), ["new", "new", "new"]);
  await site.assertNothingLost();
}

async function backUpAndRestore(site: DatabaseSite): Promise<void> {
  const { cluster, writer } = site;
  await shareDirectory(cluster, "/var/lib/pgbackrest", "postgres");
  // The machines share /tmp.
  await site.onEveryNode(
    "install -D <(printf '[global]\\nlock-path=/run/postgresql\\n') /etc/pgbackrest/conf.d/lab.conf",
  );
  await follow(site, "backup setup");
  await follow(site, "backup");
  await site.assertNothingLost();

  // The restore has to follow the archive through a switchover.
  const first = await site.whole();
  const [next] = cluster.nodes.filter((node) => node !== first).map(({ name }) => name);
  await cluster.sh(
    first,
    `systole resource move db-clone ${next} --promoted --yes; systole resource clear db-clone --yes`,
  );
  const primary = await site.whole();
  // pgBackRest chooses a backup by whole seconds.
  await sql(cluster, primary, "CREATE TABLE patients AS SELECT 1 AS id FROM pg_sleep(1)");
  const lastKept = await writer.served();
  const target = await sql(cluster, primary, "SELECT now()");
  const firstLost = await writer.served();
  await sql(cluster, primary, "DROP TABLE patients");

  await follow(site, "restore", (script) => script.replace(EXAMPLE_TIME, target));

  const lost = await site.newlyLost();
  assert.ok(lost.includes(firstLost.number));
  assert.ok(Math.min(...lost) > lastKept.number);
  for (const node of cluster.nodes) assert.equal(await sql(cluster, node, "SELECT id FROM patients"), "1");
  await cluster.sh(await site.whole(), "runuser -u postgres -- pgbackrest --stanza=db check");
}

/** The page describes this variant in words, and shares the block that restores the backup. */
async function restoreInMaintenance(site: DatabaseSite): Promise<void> {
  const { cluster, writer } = site;
  const block = readPage(PAGES.operations).blocks.find(({ text }) => text.includes("restore --type=time"));
  assert.ok(block);
  const primary = await site.whole();
  const [node, other] = cluster.nodes.filter((replica) => replica !== primary);
  assert.ok(node && other);

  const lastKept = await writer.served();
  const target = await sql(cluster, primary, "SELECT now()");
  const firstLost = await writer.served();

  await cluster.sh(node, "systole maintenance on --yes --wait");
  for (const stopped of [primary, node, other]) await cluster.sh(stopped, POSTGRESQL_TOOLS.stop);
  await cluster.sh(node, `rm -r ${PGDATA}\n${block.text.replace(EXAMPLE_TIME, target)}`);
  await cluster.sh(node, "systole maintenance off --yes");

  const lost = await site.newlyLost();
  assert.equal(await site.whole(), node);
  assert.ok(lost.includes(firstLost.number));
  assert.ok(Math.min(...lost) > lastKept.number);

  const path = await cluster.sh(primary, `ls -d ${POSTGRESQL_TOOLS.keptCopies} | tail -1`);
  const kept = (await cluster.sh(primary, POSTGRESQL_TOOLS.readKept(path))).split("\n");
  assert.deepEqual(
    lost.filter((number) => !kept.includes(`${number}`)),
    [],
  );
}

async function upgradeMajor(site: DatabaseSite): Promise<void> {
  const { cluster } = site;
  await site.onEveryNode(openingScript(NEW_POSTGRESQL));
  // Debian 12's pgBackRest cannot read the new version's files.
  await site.onEveryNode("rm -f /etc/postgresql/15/main/conf.d/archive.conf");

  await follow(site, "major upgrade");

  await site.assertNothingLost();
  for (const node of cluster.nodes) assert.match(await sql(cluster, node, "SHOW server_version"), /^18\./);
}

test("the procedures of PostgreSQL's operations page", { skip }, async (t) => {
  const site = new DatabaseSite(await recipeCluster(t), POSTGRESQL);
  await site.onEveryNode(overlayScript("/usr/lib/postgresql"));
  await site.install(t);
  site.cluster.addProgram("apt-get", APT_GET);

  await t.test("a new password restarts no server", () => changePassword(site));
  await t.test("a minor upgrade restarts every server, and loses no commit", () => upgradeMinor(site));
  await t.test("a restore has every commit before its target, and none after it", () => backUpAndRestore(site));
  await t.test("a restore in maintenance is adopted, and the later commits are kept", () => restoreInMaintenance(site));
  await t.test("a major upgrade loses no commit", { skip: skipMajor }, () => upgradeMajor(site));

  if (skipMajor) site.markFollowed([PAGES.operations, "major upgrade"]);
  site.assertFollowed("database-operations");
});
