// Tests ocf:heartbeat:mariadb with real servers: it elects the first primary itself, and its replicas take over.
//
// `first(cluster)` is the node through which the test reads the status; `first(cluster, name)` avoids the named node.
// `promoted` waits for a promoted instance, and resolves with its node's name.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Cluster } from "../lab/cluster.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";
import { agentsMissing, begin, first, inside, perNode, promotable, promoted } from "./ocf-cluster.ts";
import { pollUntil } from "./replicated.ts";

const skip =
  agentsMissing("heartbeat/mariadb") || requires({ mariadbd: "mariadb-server", mariadb: "mariadb-client", bc: "bc" });

/** Used for replication and for the test's queries. */
const USER = { name: "copier", password: "secret" };

const FIRST_ROWS = `CREATE USER ${USER.name}@'%' IDENTIFIED BY '${USER.password}'; GRANT ALL ON *.* TO ${USER.name}@'%';
CREATE DATABASE shop; CREATE TABLE shop.colours (name VARCHAR(20) PRIMARY KEY);
SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos;`;

/**
 * Creates one database and copies it to each node, as an administrator would. Its first changes are in the binary log,
 * where the agent compares positions.
 */
function makeDatabases(cluster: Cluster): (node: string) => string {
  chmodSync(cluster.directory, 0o711);
  const home = join(cluster.directory, "mariadb");
  const directory = (node: string): string => join(home, node);
  mkdirSync(home);
  for (const { id, name } of cluster.nodes) {
    const small = "innodb_buffer_pool_size=16M\ninnodb_log_file_size=8M\nperformance_schema=off\nskip_name_resolve";
    writeFileSync(join(home, `${name}.cnf`), `[mysqld]\nserver_id=${id}\nlog_bin=${directory(name)}/log\n${small}\n`);
  }
  const server = `mariadbd --defaults-file=${home}/n1.cnf --user=mysql --datadir=${home}/n1 --socket=${home}/s --skip-networking`;
  const script = `set -e
mariadb-install-db --no-defaults --user=mysql --datadir=${home}/n1 --auth-root-authentication-method=normal --skip-test-db
chown mysql ${home}
${server} & server=$!
until mariadb-admin --no-defaults --socket=${home}/s ping; do kill -0 $server; sleep 0.1; done
mariadb --no-defaults --socket=${home}/s --user=root
mariadb-admin --no-defaults --socket=${home}/s --user=root shutdown
wait $server
for node in ${cluster.nodes
    .slice(1)
    .map(({ name }) => name)
    .join(
      " ",
    )}; do cp -a ${home}/n1 ${home}/$node; sed -i "s,${home}/n1/,${home}/$node/," ${home}/$node/log.index; done`;
  const made = spawnSync("sh", ["-c", script], { input: FIRST_ROWS, encoding: "utf8", timeout: 60_000 });
  assert.equal(made.status, 0, `${made.stdout}${made.stderr}`);
  return directory;
}

function databases(cluster: Cluster): string {
  const directory = makeDatabases(cluster);
  const own = perNode(cluster, "sql", (node) => ({
    binary: "/usr/sbin/mariadbd",
    config: `${directory(node)}.cnf`,
    datadir: directory(node),
    log: `${directory(node)}.log`,
    pid: `${directory(node)}/pid`,
    socket: `${directory(node)}/socket`,
    node_list: cluster.nodes.map(({ name }) => name).join(" "),
    replication_user: USER.name,
    replication_passwd: USER.password,
  }));
  const others = ["start", "promote", "demote", "stop", "notify"]
    .map((name) => `<op id="sql-${name}" name="${name}" interval="0" timeout="90s"/>`)
    .join("");
  return promotable("sql", "heartbeat:mariadb", own, { notify: "true" }, others);
}

/** Connects or disconnects all links of a node at once. */
function plug(cluster: Cluster, node: string, plugged: boolean): void {
  for (const link of LINKS.keys()) cluster.networks?.cable(cluster.node(node).id, link, plugged);
}

test("MariaDB finds its primary, fails over with its rows, and the old primary comes back as a replica", {
  skip,
}, async (t) => {
  const address = ({ id }: { readonly id: number }): string => `${LINKS[0]}${id}`;
  const cluster = await begin(t, databases, { attributes: (node) => ({ sql_mysql_master_IP: address(node) }) });
  const query = (node: string, text: string, connectSeconds = 60): string =>
    inside(
      cluster,
      node,
      ...["mariadb", "--no-defaults", "-h", address(cluster.node(node)), "-u", USER.name, `-p${USER.password}`],
      ...[`--connect-timeout=${connectSeconds}`, "-BNe", text],
    ).trim();
  const rows = "SELECT GROUP_CONCAT(name ORDER BY name) FROM shop.colours";

  const before = await promoted(cluster, first(cluster), "sql");
  assert.equal(query(before, "INSERT INTO shop.colours VALUES ('blue'); SELECT ROW_COUNT()"), "1");
  const copies = cluster.nodes.filter(({ name }) => name !== before).map(({ name }) => name);
  for (const name of copies) await pollUntil(`the row on ${name}`, () => query(name, rows), "blue");

  // A powered-off machine does not respond. A server that is only killed resets connections, which the agent treats as
  // a failure of the replica.
  plug(cluster, before, false);
  await cluster.powerOff(cluster.node(before));
  assert.equal(query(before, rows, 3), "", "the database has died with its node");
  const after = await promoted(cluster, first(cluster, before), "sql", (on) => on !== before);
  assert.equal(query(after, "INSERT INTO shop.colours VALUES ('red'); SELECT ROW_COUNT()"), "1");
  const [other = ""] = copies.filter((name) => name !== after);
  await pollUntil(`both rows on ${other}`, () => query(other, rows), "blue,red");

  plug(cluster, before, true);
  cluster.start(cluster.node(before));
  await cluster.together(...cluster.nodes);
  await pollUntil("both rows on the old primary", () => query(before, rows, 3), "blue,red");
  assert.equal(await promoted(cluster, first(cluster), "sql"), after, "the old primary does not take it back");
  assert.equal(query(before, "SELECT @@read_only"), "1");

  // In a switchover, the primary first lets its replicas catch up.
  assert.equal((await cluster.systole(first(cluster), "standby", after)).code, 0);
  const last = await promoted(cluster, first(cluster), "sql", (on) => on !== after);
  assert.equal(query(last, "INSERT INTO shop.colours VALUES ('green'); SELECT ROW_COUNT()"), "1");
  const [copy = ""] = cluster.nodes.map(({ name }) => name).filter((name) => name !== after && name !== last);
  await pollUntil(`all rows on ${copy}`, () => query(copy, rows), "blue,green,red");
  const failed = cluster.status(first(cluster))?.failedOperations.filter(({ operation }) => operation !== "monitor");
  assert.deepEqual(failed, []);
});
