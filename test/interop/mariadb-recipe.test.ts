// Runs the recipe of the agent mariadb with a real server on a shared disk. No row that a client has committed may be
// lost.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { PROCEDURES } from "../docs/database-procedures.ts";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { assertHealthy, followProcedure, recipeHosts } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { FilesystemFixture } from "./filesystem-fixture.ts";
import { EXIT, RecipeService } from "./recipe-service.ts";

const skip = requires("namespaces", "overlays", "loop devices", {
  mariadbd: "mariadb-server",
  "mkfs.ext4": "e2fsprogs",
});

const SMALL =
  "printf '[mysqld]\\nskip_name_resolve\\ninnodb_log_file_size=8M\\ntmpdir=/var/tmp\\n' > /etc/mysql/conf.d/small.cnf";
const SHOP = `CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY);
CREATE USER shop IDENTIFIED BY 'shop'; GRANT ALL ON shop.* TO shop`;
const REMOTE = "timeout 3 mariadb --no-defaults -h 192.0.2.10 -u shop -pshop -BN";
const SERVER_PID = "$(cat /run/mysqld/mysqld.pid)";

async function testFailovers(t: TestContext, db: RecipeService): Promise<void> {
  const { cluster } = db;
  const [first, second] = await db.nodes();
  await cluster.sh(first, `mariadb -e "${SHOP}"`);
  const client = db.client(t, (id) => `${REMOTE} -e 'INSERT INTO shop.orders VALUES (${id}); SELECT @@hostname'`);
  assert.equal((await client.served()).answer, first.name);

  await t.test("a crash is an event, and the start waits for the recovery", async () => {
    await db.recoversFrom(`kill -KILL ${SERVER_PID}`);
    await cluster.sh(first, "mariadb -e 'SELECT 1'");
    assert.match(await db.systole("resource logs db --lines 200"), /crash recovery/i);
    await client.served();
  });

  await t.test("a move shuts it down cleanly, also without its option file, and loses no row", async () => {
    await cluster.sh(first, "mv /etc/mysql /etc/mysql.away");
    await db.systole(`resource move db ${second.name} --wait`);
    await cluster.sh(first, "mv /etc/mysql.away /etc/mysql");
    assert.match(await db.systole(`resource logs db --node ${first.name}`), /Shutdown complete/);
    assert.equal((await client.served()).answer, second.name);

    await client.stop();
    const rows = (await cluster.sh("client", `${REMOTE} -e 'SELECT id FROM shop.orders'`)).split("\n");
    const lost = client.acknowledged.filter(({ number }) => !rows.includes(`${number}`));
    assert.deepEqual(lost, []);
  });
}

async function testMonitor(t: TestContext, db: RecipeService): Promise<void> {
  const { cluster } = db;
  const [active] = await db.nodes();
  const shows = (pattern: RegExp) => eventually(async () => pattern.test(await db.systole("status")), `${pattern}`);
  await db.systole(`resource update db --op "monitor interval=1s timeout=5s" --wait`);

  await t.test("a server whose disk hangs is degraded, and is not restarted", async () => {
    assert.match(await db.systole("resource show db"), /siteDefaults\W+true/);
    const codes = await db.eventsDuring(async () => {
      await cluster.sh(active, "mountpoint -q /srv/db && fsfreeze --freeze /srv/db");
      await shows(/disk\s+hangs/).finally(() => cluster.sh(active, "fsfreeze --unfreeze /srv/db"));
    });
    assert.doesNotMatch(codes.join(), /stop|fail/);
  });

  await t.test("a server that refuses the login or is out of connections is not restarted", async () => {
    const codes = await db.eventsDuring(async () => {
      await cluster.sh(active, "mariadb -e 'DROP USER mysql@localhost'");
      await shows(/login refused/);

      await cluster.sh(active, "mariadb -e 'SET GLOBAL max_connections = 10'");
      const hold = "until echo 'SELECT SLEEP(600)' | mariadb; do sleep 0.5; done";
      await cluster.sh(
        active,
        `for n in $(seq 11); do timeout 120 sh -c "${hold}" >/dev/null 2>&1 & echo $! >> /run/holders; done`,
      );
      await shows(/Too many\s+connections/);
      await cluster.sh(active, "kill $(cat /run/holders)");
    });
    assert.doesNotMatch(codes.join(), /stop|fail/);
  });

  await t.test("a frozen server is restarted", () => db.recoversFrom(`kill -STOP ${SERVER_PID}`));
}

async function testDefaults(t: TestContext, db: RecipeService, node: ClusterNode): Promise<void> {
  const { cluster } = db;

  await t.test("an empty directory is not initialized, and a failed start has the server's message", async () => {
    await cluster.sh(node, "mkdir -p /srv/empty; chown mysql /srv/empty");
    // 5 is OCF's "not installed".
    await db.agentRun(node, "start mariadb --params dataDirectory=/srv/empty", 5);
    assert.equal(await cluster.sh(node, "ls -A /srv/empty"), "");

    await cluster.sh(node, "printf '[mysqld]\\nlog_error=/run/mysqld/log\\nno_such_option=1\\n' > /etc/bad.cnf");
    await cluster.sh(node, "printf '[mysqld]\\ntmpdir=/missing\\n' > /etc/early.cnf");
    const early = await db.agentRun(node, "start mariadb --params configuration=/etc/early.cnf", EXIT.failure);
    assert.match(early, /its last output: `[^`]*\/missing/);
    const foreseen = await db.agentRun(node, "preflight mariadb --params configuration=/etc/early.cnf", EXIT.failure);
    assert.match(foreseen, /cannot write to \/missing/);

    const output = await db.agentRun(node, "start mariadb --params configuration=/etc/bad.cnf", EXIT.failure);
    assert.match(output, /its last output: `[^`]*no_such_option/);
  });

  await t.test("the defaults run Debian's database, in place of a server that was started like its unit", async () => {
    await db.agentRun(node, "preflight mariadb", EXIT.success);
    await cluster.sh(node, "setpriv --reuid mysql --regid mysql --clear-groups mariadbd >/run/unit.log 2>&1 &");
    const stray = await eventually(() => cluster.sh(node, `mariadb-admin -s ping >&2; echo ${SERVER_PID}`), "a server");
    assert.match(await db.agentRun(node, "preflight mariadb", EXIT.failure), new RegExp(`pid ${stray}`));

    await db.systole(`resource create plain mariadb --on ${node.name} || true`);
    await cluster.runs(node, "plain");
    assert.notEqual(await cluster.sh(node, `mariadb -e 'DO 1'; echo ${SERVER_PID}`), stray);
    assert.match(await cluster.sh(node, "cat /run/unit.log"), /Shutdown complete/);
  });
}

function defineTests(): void {
  test("the recipe of mariadb", async (t) => {
    const fixture = new FilesystemFixture();
    fixture.sh("truncate --size 128M db.img; mkfs.ext4 -q db.img");
    // The link that udev would make, in a private layer over /dev.
    fixture.sh(`mkdir dev work; mount -t overlay -o lowerdir=/dev,upperdir=dev,workdir=work overlay /dev
      mkdir -p /dev/disk/by-label; ln -sf ${fixture.attach(fixture.path("db.img"))} /dev/disk/by-label/db`);
    const cluster = await recipeHosts(t, SMALL).finally(() => t.after(() => fixture.close()));
    const db = new RecipeService(cluster, "db");
    for (const [page, name] of PROCEDURES["mariadb-recipe"]) await followProcedure(cluster, { page, name });
    await assertHealthy((script) => cluster.attempt(cluster.node("n1"), script));
    // From here on, only an event can trigger a recovery.
    await db.monitorEvery("1h");

    await testFailovers(t, db);
    await testMonitor(t, db);
    await testDefaults(t, db, (await db.nodes())[1]);
    db.assertNoStopFailed();
  });
}

inNamespaces("the recipe of mariadb, in namespaces of its own", { skip }, defineTests);
