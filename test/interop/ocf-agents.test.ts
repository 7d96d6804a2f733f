// Runs Debian's OCF agents in clusters of the built program.
//
// `first(cluster)` is the node through which the test reads the status; `first(cluster, name)` avoids the named node.
// `promoted` waits for a promoted instance, and resolves with its node's name.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { eventually } from "../eventually.ts";
import { type Cluster, processesOf } from "../lab/cluster.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";
import { agentsMissing, begin, first, inside, perNode, primitive, promotable, promoted } from "./ocf-cluster.ts";

const SERVICE_ADDRESS = `${LINKS[0]}100`;

const skip = agentsMissing("heartbeat/IPaddr2", "pacemaker/Stateful");

describe("OCF agents", { skip }, () => {
  test("Stateful is promoted by its scores, a Dummy runs only beside it, and both fail over", async (t) => {
    const stateFile = (cluster: Cluster, id: string, node: string) => join(cluster.directory, `${node}.${id}`);
    const states = (cluster: Cluster, id: string) =>
      perNode(cluster, id, (node) => ({ state: stateFile(cluster, id, node) }));
    const resources = (cluster: Cluster) =>
      promotable("db", "pacemaker:Stateful", states(cluster, "db")) +
      primitive("app", "heartbeat:Dummy", states(cluster, "app"));
    const constraints = `<rsc_colocation id="with" rsc="app" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>`;
    const cluster = await begin(t, resources, { constraints });

    const before = await promoted(cluster, first(cluster), "db");
    await cluster.runs(first(cluster), "app", (on) => on === before);
    const marked = cluster.nodes.map(({ name }) => name).filter((name) => existsSync(stateFile(cluster, "app", name)));
    assert.deepEqual(marked, [before]);

    await cluster.powerOff(cluster.node(before));
    const after = await promoted(cluster, first(cluster, before), "db", (on) => on !== before);
    await cluster.runs(first(cluster, before), "app", (on) => on === after);
    assert.ok(existsSync(stateFile(cluster, "app", after)));
  });

  test("a group of Filesystem, IPaddr2, IPsrcaddr and nginx moves, and its service outlives the node's process", {
    skip: requires({ nginx: "nginx" }),
  }, async (t) => {
    const cluster = await begin(t, webGroup);
    const before = await cluster.runs(first(cluster), "files");
    const query = (node: string) =>
      inside(cluster, node, "curl", "-s", "--max-time", "60", `http://${SERVICE_ADDRESS}/`);
    const other = first(cluster, before);
    assert.equal(query(other.name), `from ${before}`);
    assert.match(inside(cluster, before, "ip", "route"), new RegExp(`src ${SERVICE_ADDRESS}`));
    const master = () => readFileSync(join(cluster.node(before).directory, "nginx.pid"), "utf8");
    const service = master();
    // In maintenance, resources outlive the node's process, and its next incarnation finds them running.
    assert.equal((await cluster.systole(other, "maintenance", "on")).code, 0);
    cluster.signal(cluster.node(before), "SIGTERM");
    await cluster.ended(cluster.node(before));
    assert.equal(query(other.name), `from ${before}`);
    cluster.start(cluster.node(before));
    await cluster.together(...cluster.nodes);
    assert.equal((await cluster.systole(other, "maintenance", "off")).code, 0);
    await cluster.runs(other, "files", (on) => on === before);
    assert.equal(master(), service);
    // All these processes carry the node's mark, so the fence device finds them.
    await cluster.powerOff(cluster.node(before));
    const after = await cluster.runs(other, "files", (on) => on !== before);
    assert.equal(query(other.name), `from ${after}`);
    assert.deepEqual(await processesOf(cluster, cluster.node(before), "nginx"), []);
  });

  test("redis replicates, and its replica is promoted when the primary's node dies", {
    skip: requires({ "redis-server": "redis-server" }),
  }, async (t) => {
    const cluster = await begin(t, redis);
    // Redis changes its user and overwrites its environment, so nothing else finds it where this test may not set other
    // processes' limits.
    const end = (of: Cluster, node: string): string => inside(of, node, "redis-cli", "shutdown", "nosave");
    try {
      const before = await promoted(cluster, first(cluster), "store");
      const query = (node: string, ...words: readonly string[]) => inside(cluster, node, "redis-cli", ...words).trim();
      assert.equal(query(before, "set", "colour", "red"), "OK");
      const copies = cluster.nodes.filter(({ name }) => name !== before).map(({ name }) => name);
      await eventually(() => copies.every((name) => query(name, "get", "colour") === "red"), "the copies have it");
      await cluster.powerOff(cluster.node(before));
      end(cluster, before);
      const after = await promoted(cluster, first(cluster, before), "store", (on) => on !== before);
      assert.equal(query(after, "get", "colour"), "red");
      assert.equal(query(after, "set", "colour", "blue"), "OK");
      const [other = ""] = copies.filter((name) => name !== after);
      await eventually(() => query(other, "get", "colour") === "blue", "the last copy follows");
    } finally {
      for (const { name } of cluster.nodes) end(cluster, name);
    }
  });

  test("PostgreSQL replicates to a hot standby, which takes over", {
    skip: requires({ [join(postgresDirectory(), "initdb")]: "postgresql" }),
  }, async (t) => {
    const constraints = `<rsc_colocation id="with" rsc="address" with-rsc="sql-clone" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_order id="after" first="sql-clone" first-action="promote" then="address" then-action="start" symmetrical="false"/>`;
    const cluster = await begin(t, postgres, { constraints });
    const before = await promoted(cluster, first(cluster), "sql");
    const query = (node: string, text: string) =>
      inside(cluster, node, "psql", "-h", LINKS[0] + cluster.node(node).id, "-U", "postgres", "-Atc", text).trim();
    await cluster.runs(first(cluster), "address", (on) => on === before);
    assert.equal(query(before, "create table colours (name text)"), "CREATE TABLE");
    assert.equal(query(before, "insert into colours values ('red')"), "INSERT 0 1");
    const others = cluster.nodes.filter(({ name }) => name !== before).map(({ name }) => name);
    const colour = (name: string) => query(name, "select name from colours");
    await eventually(() => others.every((name) => colour(name) === "red"), "the standbys have it");
    // The agent promotes no standby that was still catching up.
    await cluster.until("the standbys stream", () => {
      const nodes = cluster.status(first(cluster))?.nodes.filter(({ name }) => others.includes(name));
      return nodes?.every(({ attributes }) => attributes["sql-data-status"] === "STREAMING|ASYNC") || undefined;
    });
    await cluster.powerOff(cluster.node(before));
    assert.equal(colour(before), "", "the database has died with its node");
    const after = await promoted(cluster, first(cluster, before), "sql", (on) => on !== before);
    assert.equal(query(after, "update colours set name = 'blue'"), "UPDATE 1");
  });
});

function webGroup(cluster: Cluster): string {
  const directory = join(cluster.directory, "www");
  mkdirSync(directory);
  const config = (node: string): string => join(cluster.directory, `${node}.conf`);
  for (const { name } of cluster.nodes) {
    const own = join(cluster.directory, name);
    writeFileSync(
      config(name),
      `pid ${own}/nginx.pid; error_log ${own}/nginx.log; events {} http { access_log off; server { listen ${SERVICE_ADDRESS}:80; location / { return 200 "from ${name}"; } } }\n`,
    );
  }
  const members = [
    primitive("address", "heartbeat:IPaddr2", { ip: SERVICE_ADDRESS, cidr_netmask: "24", nic: "link0" }),
    primitive("source", "heartbeat:IPsrcaddr", {
      ipaddress: SERVICE_ADDRESS,
      cidr_netmask: "24",
      destination: `${LINKS[0]}0/24`,
    }),
    primitive(
      "web",
      "heartbeat:nginx",
      perNode(cluster, "web", (node) => ({ configfile: config(node) })),
    ),
    // Comes last: each incarnation has a private mount namespace here, so the next one has to mount it again.
    primitive("files", "heartbeat:Filesystem", { device: "tmpfs", directory, fstype: "tmpfs" }),
  ];
  return `<group id="site">${members.join("")}</group>`;
}

function redis(cluster: Cluster): string {
  chmodSync(cluster.directory, 0o711);
  const user = spawnSync("id", ["-u", "redis"], { encoding: "utf8" }).stdout.trim();
  const directory = (node: string): string => join(cluster.directory, `redis-${node}`);
  for (const { name } of cluster.nodes) {
    mkdirSync(directory(name));
    chownSync(directory(name), Number(user), 0);
    writeFileSync(
      join(directory(name), "redis.conf"),
      `bind 0.0.0.0\nprotected-mode no\ndir ${directory(name)}\nrepl-diskless-sync-delay 0\n`,
    );
  }
  const own = perNode(cluster, "store", (node) => ({
    config: join(directory(node), "redis.conf"),
    rundir: directory(node),
  }));
  return promotable("store", "heartbeat:redis", own, { notify: "true" });
}

/** Debian has a directory for each version. */
function postgresDirectory(): string {
  const versions = existsSync("/usr/lib/postgresql") ? readdirSync("/usr/lib/postgresql") : [];
  return `/usr/lib/postgresql/${versions.sort((a, b) => Number(b) - Number(a))[0]}/bin`;
}

/** Creates one empty database and copies it to each node, as an administrator would. */
function postgres(cluster: Cluster): string {
  const programs = postgresDirectory();
  chmodSync(cluster.directory, 0o711);
  const home = join(cluster.directory, "postgres");
  mkdirSync(home);
  const as = (command: string): void => {
    const { status, stderr } = spawnSync("su", ["postgres", "-s", "/bin/sh", "-c", command], {
      cwd: "/",
      encoding: "utf8",
    });
    assert.equal(status, 0, stderr);
  };
  spawnSync("chown", ["postgres", home]);
  as(`${programs}/initdb -D ${home}/n1 --auth=trust --no-sync`);
  const settings = [
    "listen_addresses = '*'",
    "wal_level = replica",
    "hot_standby = on",
    "fsync = off",
    "restart_after_crash = off",
  ];
  writeFileSync(join(home, "n1/postgresql.conf"), `${settings.join("\n")}\n`);
  writeFileSync(
    join(home, "n1/pg_hba.conf"),
    "local all all trust\nhost all all 0.0.0.0/0 trust\nhost replication all 0.0.0.0/0 trust\n",
  );
  for (const { name } of [...cluster.nodes].reverse()) {
    if (name !== "n1") as(`cp -a ${home}/n1 ${home}/${name}`);
    as(`mkdir ${home}/${name}-tmp ${home}/${name}-socket`);
    as(`echo "unix_socket_directories = '${home}/${name}-socket'" >> ${home}/${name}/postgresql.conf`);
  }
  const common = {
    pgctl: `${programs}/pg_ctl`,
    psql: `${programs}/psql`,
    rep_mode: "async",
    node_list: cluster.nodes.map(({ name }) => name).join(" "),
    master_ip: SERVICE_ADDRESS,
    restore_command: "false",
  };
  const own = perNode(cluster, "sql", (node) => ({
    ...common,
    pgdata: join(home, node),
    config: join(home, node, "postgresql.conf"),
    tmpdir: join(home, `${node}-tmp`),
    socketdir: join(home, `${node}-socket`),
    logfile: join(home, `${node}-tmp/log`),
  }));
  const address = primitive("address", "heartbeat:IPaddr2", { ip: SERVICE_ADDRESS, cidr_netmask: "24", nic: "link0" });
  return address + promotable("sql", "heartbeat:pgsql", own, { notify: "true" });
}
