// Runs the procedures of docs/agents/postgresql-operations.md, and the password change of docs/agents/redis.md, on one
// cluster with a client at work. Only example values are replaced: a node's name, a time and an address. Each procedure
// begins where the last one ended.

import assert from "node:assert/strict";
import { homedir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Client } from "../lab/client.ts";
import { type Cluster, type ClusterNode, WAIT_MS } from "../lab/cluster.ts";
import { openingScript, overlayScript, shareDirectory } from "../lab/mounts.ts";
import { followProcedure, followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { Session } from "../lab/session.ts";
import type { Scope } from "../scope.ts";
import { POSTGRESQL, POSTGRESQL_BIN, REDIS, requestScript, VIRTUAL_IP } from "../soak/databases/database.ts";
import { promotedOn } from "./replicated.ts";

/** `.ci/install` creates it. */
const NEW_POSTGRESQL = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "systole/postgresql-18.6");
const PAGE = "docs/agents/postgresql-operations.md";
const WRITE_TIMEOUT_MS = 3_000;
const PAUSE_MS = 200;

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  pgbackrest: "pgbackrest",
  "redis-server": "redis-server",
  arping: "iputils-arping",
});
const skipMajor = requires({
  [join(NEW_POSTGRESQL, "bin/pg_upgrade")]: "none; .ci/install gets it from conda-forge if micromamba is installed",
});

/** Stands in for the packages. Like dpkg, it renames a new file over the program of a running server. */
const APT_GET = `case "$*" in
*postgresql-15) cd ${POSTGRESQL_BIN}; cp -p postgres postgres.new; mv postgres.new postgres ;;
*postgresql-18) mkdir /usr/lib/postgresql/18; mount --bind ${NEW_POSTGRESQL} /usr/lib/postgresql/18 ;;
esac`;

interface Site {
  readonly cluster: Cluster;
  readonly writer: Client;
}

function onEveryNode(cluster: Cluster, script: string): Promise<string[]> {
  return Promise.all(cluster.nodes.map((node) => cluster.sh(node, script)));
}

function sql(cluster: Cluster, node: ClusterNode, text: string): Promise<string> {
  return cluster.sh(node, `runuser -u postgres -- ${POSTGRESQL_BIN}/psql -XAtq -c "${text}"`);
}

/** Waits until both standbys stream and the client is served. Resolves with the primary's node. */
async function whole({ cluster, writer }: Site): Promise<ClusterNode> {
  const primary = await promotedOn(cluster, cluster.node("n1"), 3);
  await writer.served();
  return primary;
}

async function follow(site: Site, name: string, adapt = (script: string) => script): Promise<void> {
  const node = await whole(site);
  const onNode = (script: string) => adapt(script).replace("--node n1", `--node ${node.name}`);
  await followProcedure(site.cluster, { page: PAGE, name, node, adapt: onNode });
  await whole(site);
}

/**
 * Waits until every server has the client's latest write. Resolves with the acknowledged numbers that any of them
 * lacks.
 */
async function lostNumbers({ cluster, writer }: Site): Promise<number[]> {
  const { number: latest } = await writer.served();
  const copies: Set<number>[] = [];
  for (const node of cluster.nodes) {
    const read = async () => new Set((await sql(cluster, node, "SELECT n FROM writes")).split("\n").map(Number));
    copies.push(await eventually(() => read().then((copy) => copy.has(latest) && copy), `${node.name} has caught up`));
  }

  const numbers = writer.acknowledged.map(({ number }) => number).filter((number) => number <= latest);
  return numbers.filter((number) => copies.some((copy) => !copy.has(number)));
}

async function changePassword(site: Site): Promise<void> {
  const pids = () => onEveryNode(site.cluster, `head -1 ${POSTGRESQL.pidFile}`);
  // The first commit needs only one standby. The other may still be copying.
  await whole(site);
  const before = await pids();

  await follow(site, "password change");

  const withOldPassword = await site.cluster.attempt("client", requestScript(POSTGRESQL, VIRTUAL_IP, "SELECT 1;"));
  assert.match(withOldPassword.err, /password authentication failed/);
  assert.deepEqual(await pids(), before);
}

/** The standbys reconnect, so this also proves the new password. */
async function upgradeMinor(site: Site): Promise<void> {
  const { cluster } = site;
  const isCurrent = `test /proc/$(head -1 ${POSTGRESQL.pidFile})/exe -ef ${POSTGRESQL_BIN}/postgres && echo new || echo old`;

  await follow(site, "minor upgrade");

  assert.deepEqual(await onEveryNode(cluster, `runuser -u postgres -- sh -c '${isCurrent}'`), ["new", "new", "new"]);
  assert.deepEqual(await lostNumbers(site), []);
}

async function backUpAndRestore(site: Site): Promise<void> {
  const { cluster, writer } = site;
  await shareDirectory(cluster, "/var/lib/pgbackrest", "postgres");
  // The machines share /tmp.
  await onEveryNode(
    cluster,
    "install -D <(printf '[global]\\nlock-path=/run/postgresql\\n') /etc/pgbackrest/conf.d/lab.conf",
  );
  await follow(site, "backup setup");
  await follow(site, "backup");

  // The restore has to follow the archive through a switchover.
  const first = await whole(site);
  const [next] = cluster.nodes.filter((node) => node !== first).map(({ name }) => name);
  await cluster.sh(
    first,
    `systole resource move db-clone ${next} --promoted --yes; systole resource clear db-clone --yes`,
  );
  const primary = await whole(site);
  // pgBackRest chooses a backup by whole seconds.
  await sql(cluster, primary, "CREATE TABLE patients AS SELECT 1 AS id FROM pg_sleep(1)");
  const lastKept = await writer.served();
  const target = await sql(cluster, primary, "SELECT now()");
  const firstLost = await writer.served();
  await sql(cluster, primary, "DROP TABLE patients");

  await follow(site, "restore", (script) => script.replace("2026-03-01 09:30:00+00", target));

  const lost = await lostNumbers(site);
  assert.ok(lost.includes(firstLost.number));
  assert.ok(Math.min(...lost) > lastKept.number);
  for (const node of cluster.nodes) assert.equal(await sql(cluster, node, "SELECT id FROM patients"), "1");
  await cluster.sh(await whole(site), "runuser -u postgres -- pgbackrest --stanza=db check");
}

async function upgradeMajor(site: Site): Promise<void> {
  const { cluster } = site;
  await onEveryNode(cluster, openingScript(NEW_POSTGRESQL));
  // Debian 12's pgBackRest cannot read the new version's files.
  await onEveryNode(cluster, "rm -f /etc/postgresql/15/main/conf.d/archive.conf");
  const lost = await lostNumbers(site);

  await follow(site, "major upgrade");

  assert.deepEqual(await lostNumbers(site), lost);
  for (const node of cluster.nodes) assert.match(await sql(cluster, node, "SHOW server_version"), /^18\./);
}

async function changeRedisPassword(scope: Scope, cluster: Cluster): Promise<void> {
  const address = "192.0.2.11";
  const cli = (password: string) => ["redis-cli", "-e", "--no-auth-warning", "-a", password, "-h", address];
  const pids = () => onEveryNode(cluster, `cat ${REDIS.pidFile}`);
  const isReplicated = async () =>
    (await cluster.sh("client", `printf 'INCR count\\nWAIT 2 1000\\n' | ${cli("my-new-password").join(" ")}`)).endsWith(
      "\n2",
    );
  await followRecipe(cluster, REDIS.page, (script) => script.replace(VIRTUAL_IP, address));
  const before = await pids();
  const session = new Session([...cluster.enter("client"), ...cli("my-password")], WAIT_MS);
  const writer = new Client([session.channel(REDIS.write)], { pauseMs: PAUSE_MS });
  scope.after(() => writer.stop());
  await writer.served();

  await followProcedure(cluster, { page: REDIS.page, name: "password change" });

  assert.deepEqual(await pids(), before);
  await writer.served();
  await writer.stop();
  assert.equal(writer.failed, 0);
  for (const answer of await onEveryNode(cluster, "redis-cli AUTH my-password")) assert.match(answer, /^WRONGPASS/);

  // The replicas log in again, and one of the servers reads its file again.
  await cluster.sh("client", `${cli("my-new-password").join(" ")} CLIENT KILL TYPE replica`);
  await eventually(isReplicated, "both replicas have reconnected");
  await cluster.sh(cluster.node("n1"), "systole resource restart kv --node n3 --yes");
  await eventually(isReplicated, "both replicas replicate after a restart");
}

test("the procedures of the database agents", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  await onEveryNode(cluster, overlayScript("/usr/lib/postgresql"));
  await followRecipe(cluster, POSTGRESQL.page);
  await eventually(
    () => cluster.sh("client", requestScript(POSTGRESQL, VIRTUAL_IP, POSTGRESQL.requests.prepare)),
    "the table",
  );
  cluster.addProgram("apt-get", APT_GET);

  const session = new Session(
    [...cluster.enter("client"), ...POSTGRESQL.client(VIRTUAL_IP, "application")],
    WRITE_TIMEOUT_MS,
  );
  const site = { cluster, writer: new Client([session.channel(POSTGRESQL.write)], { pauseMs: PAUSE_MS }) };
  t.after(() => site.writer.stop());

  await t.test("a new password restarts no server", () => changePassword(site));
  await t.test("a minor upgrade restarts every server, and loses no commit", () => upgradeMinor(site));
  await t.test("a restore has every commit before its target, and none after it", () => backUpAndRestore(site));
  await t.test("a major upgrade loses no commit", { skip: skipMajor }, () => upgradeMajor(site));
  await t.test("a new password for Redis fails no request", (own) => changeRedisPassword(own, cluster));
});
