// Servers that an operator restarts or promotes by hand during maintenance, in clusters set up by the recipes.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsOf } from "../../runtime/advice/checks/status.ts";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { eventually } from "../eventually.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays");
const TWO_NODES = { quorum: { twoNode: true } };

async function addressHolders(cluster: Cluster): Promise<string> {
  const lists = await Promise.all(cluster.nodes.map((node) => cluster.sh(node, "ip -o address")));
  return cluster.nodes.flatMap(({ name }, index) => (lists[index].includes("192.0.2.10/") ? name : [])).join();
}

/** Waits until the replication record lists the node among those that run a primary. */
function recordLists(cluster: Cluster, name: string) {
  const cib = async () => (await cluster.sh(cluster.node("n1"), "systole cib query")).replaceAll("&quot;", "");
  return eventually(async () => (await cib()).includes(`primaries:[${name}]`), `${name} is listed`);
}

test("PostgreSQL: a failover by hand is adopted in maintenance, and left to the operator outside of it; no commit is discarded", {
  skip: skip || requires({ pg_ctlcluster: "postgresql" }),
}, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  const [one, two] = [cluster.node("n1"), cluster.node("n2")];
  const data = "/var/lib/postgresql/15/main";
  /**
   * Commits a table on that node alone. Resolves with a command that finds the table in a data directory that the agent
   * has set aside (`.kept-*`).
   */
  const commit = async (node: ClusterNode, table: string) => {
    const create = `SET synchronous_commit = local; CREATE TABLE ${table} AS SELECT 'only in ${table}'`;
    const sql = `${create}; SELECT pg_relation_filepath('${table}')`;
    return `grep -q 'only in ${table}' ${data}.kept-*/${await cluster.sh(node, `runuser -u postgres -- psql -XAtqc "${sql}"`)}`;
  };
  const pgCtl = (node: ClusterNode, verb: string) =>
    cluster.sh(node, `runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl -D ${data} ${verb}`);
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, one, 2);

  await cluster.sh(one, "systole maintenance on --yes --wait");
  await pgCtl(two, "promote");
  const findOnOld = await commit(one, "old");
  await pgCtl(one, "stop");
  await cluster.sh(one, "systole maintenance off --yes");
  await promotedOn(cluster, one, 2, (node) => node === "n2");
  await cluster.sh(one, findOnOld);

  /** Runs the stopped server as a primary for one commit. */
  const writeByHand = async (node: ClusterNode, table: string) => {
    const control = (verb: string) => cluster.sh(node, `pg_ctlcluster --skip-systemctl-redirect 15 main ${verb}`);
    await control("start");
    await cluster.sh(node, `runuser -u postgres -- psql -XAtqc "SELECT pg_promote() WHERE pg_is_in_recovery()"`);
    const find = await commit(node, table);
    await control("stop");
    return find;
  };

  // Neither copy contains the other.
  await cluster.sh(one, "systole resource stop db-clone --yes --wait");
  const findOnRival = await writeByHand(one, "rival");
  await writeByHand(two, "chosen");
  await cluster.sh(one, "systole resource start db-clone");
  const choice = "systole resource action db accept-loss --node n2";
  const status = async () => (await cluster.sh(one, "systole status")).replace(/\s+/g, " ");
  await eventually(async () => (await status()).includes(choice), "the advice", { state: status });
  await cluster.sh(one, `${choice} --yes`);
  await promotedOn(cluster, one, 2, (node) => node === "n2");
  await cluster.sh(one, findOnRival);
});

test("PostgreSQL: a server that was started by hand is adopted without a restart, and two primaries are critical", {
  skip: skip || requires({ pg_ctlcluster: "postgresql" }),
}, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  const [one, two] = [cluster.node("n1"), cluster.node("n2")];
  const control = (node: ClusterNode, verb: string) =>
    cluster.sh(node, `pg_ctlcluster --skip-systemctl-redirect 15 main ${verb}`);
  const sql = (node: ClusterNode, text: string) => cluster.sh(node, `runuser -u postgres -- psql -XAtqc "${text}"`);
  const starts = (...nodes: ClusterNode[]) =>
    Promise.all(nodes.map((node) => sql(node, "SELECT pg_postmaster_start_time()")));
  /** Ends the maintenance, and waits until that node is the primary. Resolves with the preview. */
  const end = async (primary: ClusterNode) => {
    const preview = await cluster.sh(one, "systole maintenance off --plan");
    await cluster.sh(one, "systole maintenance off --yes --wait");
    await promotedOn(cluster, one, 2, (node) => node === primary.name);
    return preview;
  };
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, one, 2, (node) => node === "n1");

  await t.test("both are restarted", async () => {
    await cluster.sh(one, "systole maintenance on --yes --wait");
    for (const node of [two, one]) await control(node, "restart");
    await sql(one, "CREATE TABLE restarted AS SELECT 1");
    const before = await starts(one, two);

    assert.doesNotMatch(await end(one), /\bdb\b/);
    assert.deepEqual(await starts(one, two), before);
    assert.deepEqual(
      cluster.watch.events.filter(({ severity }) => severity === "error"),
      [],
    );
    await cluster.sh(one, "systole resource move db-clone n2 --yes --wait; systole resource clear db-clone --yes");
    await promotedOn(cluster, one, 2, (node) => node === "n2");
    assert.equal(await sql(two, "TABLE restarted"), "1");
  });

  await t.test("the replica is restarted and promoted", async () => {
    const check = async () => {
      for (const node of cluster.nodes) await cluster.client(node).call("checkup", {});
      return await cluster.attempt(one, "systole status --check");
    };
    await cluster.sh(one, "systole maintenance on --yes --wait");
    await control(one, "restart");
    await control(one, "promote");
    await eventually(async () => (await check()).code === 2, "two primaries are critical");
    await cluster.event("the alert", 0, { code: "stray-copy", node: "n1", resource: "db" });
    assert.notEqual((await cluster.attempt(one, "systole maintenance off --yes")).code, 0);

    await control(two, "stop");
    await check();
    await cluster.event("its end", 0, { code: "stray-copy-ended", node: "n1" });
    await sql(one, "SET synchronous_commit = local; CREATE TABLE promoted AS SELECT 2");
    const before = await starts(one);
    await end(one);
    assert.deepEqual(await starts(one), before);
    await eventually(async () => (await sql(two, "TABLE promoted")) === "2", "the replica follows");
  });

  await t.test("while the resource is unmanaged, the clients do not follow a second primary", async () => {
    await cluster.sh(one, "systole resource unmanage db-clone --yes --wait");
    await control(two, "promote");
    await eventually(async () => {
      await cluster.client(one).call("checkup", {});
      return (await cluster.attempt(one, "systole status --check")).code === 2;
    }, "two primaries are critical");

    await control(one, "stop");
    await eventually(async () => (await addressHolders(cluster)) === "", "the address is withdrawn");
    await recordLists(cluster, "n2");

    // The former primary returns, and is stopped again.
    const since = cluster.watch.events.length;
    await control(one, "start");
    await recordLists(cluster, "n1,n2");
    await cluster.event("its monitor", since, { code: "monitor-failed", node: "n1", resource: "db" });
    assert.equal(await addressHolders(cluster), "");
    await control(one, "stop");

    const before = await starts(two);
    await cluster.sh(one, "systole resource manage db-clone --yes");
    await promotedOn(cluster, one, 2, (node) => node === "n2");
    assert.deepEqual(await starts(two), before);
    await cluster.sh(one, "systole resource move db-clone n1 --yes --wait; systole resource clear db-clone --yes");
    await promotedOn(cluster, one, 2, (node) => node === "n1");
  });

  await t.test("a replica with a recovery target is restarted", async () => {
    await cluster.sh(one, "systole maintenance on --yes --wait");
    await control(two, "restart -- -o --recovery_target_name=early");
    await cluster.sh(one, "systole maintenance off --yes --force");
    await eventually(async () => (await sql(two, "SHOW recovery_target_name")) === "", "the restart");
  });
});

test("Redis: a primary that was restarted by hand is replaced, and one that refuses writes survives a restart", {
  skip: skip || requires({ "redis-server": "redis-server", "redis-cli": "redis-tools" }),
}, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  const one = cluster.node("n1");
  const client = "redis-cli -e --no-auth-warning -a my-password";
  const cli = `timeout 60 ${client}`;
  const set = (key: string) =>
    eventually(() => cluster.sh("client", `timeout 5 ${client} -h 192.0.2.10 SET ${key} kept`), key);
  const primary = async () => cluster.node(await cluster.runs(one, "kv-ip"));
  const pid = `${cli} INFO server | tr -d '\\r' | sed -n 's/^process_id://p'`;
  await followRecipe(cluster, "docs/reference/agents/redis.md");
  await set("before");

  const first = await primary();
  await cluster.sh(first, `systole maintenance on --yes --wait; ${cli} SHUTDOWN`);
  await eventually(
    () => cluster.sh(first, `runuser -u redis -- redis-server /etc/redis/redis.conf; ${cli} PING`),
    "a server",
  );
  await set("meanwhile");
  for (const node of cluster.nodes)
    await eventually(
      async () => (await cluster.sh(node, `${cli} GET meanwhile`)) === "kept",
      `the key on ${node.name}`,
    );
  const stray = await cluster.sh(first, `${pid}; systole maintenance off --yes >/dev/null`);
  await eventually(
    async () => (await cluster.attempt(first, `test -e /proc/${stray}/cwd`)).code !== 0,
    "the server's end",
  );
  await set("after");

  const second = await primary();
  await cluster.sh(second, `${cli} CONFIG SET maxmemory 1 min-replicas-to-write 5`);
  assert.match((await cluster.attempt(second, `${cli} SET more refused 2>&1`)).out, /OOM|NOREPLICAS/);
  // The marker is the replication position that the agent stores in the data. It must advance although writes are
  // refused.
  const marker = () => cluster.sh(second, `${cli} FCALL_RO systole_position 0`);
  const earlier = await marker();
  await eventually(async () => (await marker()) !== earlier, "a new marker");
  const limits = `${cli} CONFIG GET maxmemory; ${cli} CONFIG GET min-replicas-to-write`;
  assert.equal(await cluster.sh(second, limits), "maxmemory\n1\nmin-replicas-to-write\n5");
  await cluster.sh(one, "systole resource stop kv-clone --yes --wait; systole resource start kv-clone --wait");
  await set("last");
  assert.equal(await cluster.sh("client", `${cli} -h 192.0.2.10 EXISTS before meanwhile after`), "3");
});

test("Redis: while the resource is unmanaged, a handover keeps a primary, and two primaries are refused", {
  skip: skip || requires({ "redis-server": "redis-server", "redis-cli": "redis-tools" }),
}, async (t) => {
  const cluster = await recipeCluster(t, 2, TWO_NODES);
  const one = cluster.node("n1");
  const cli = "timeout 5 redis-cli -e --no-auth-warning -a my-password";
  const set = (key: string) => eventually(() => cluster.sh("client", `${cli} -h 192.0.2.10 SET ${key} kept`), key);
  const primary = (wanted?: (name: string) => boolean) => promotedOn(cluster, one, 2, wanted, "kv");
  await followRecipe(cluster, "docs/reference/agents/redis.md");
  const first = await primary();
  await set("before");

  await cluster.sh(first, `systole resource unmanage kv-clone --yes --wait; ${cli} FAILOVER`);
  await eventually(async () => ![first.name, ""].includes(await addressHolders(cluster)), "the address follows");
  await set("handed-over");
  await cluster.sh(one, "systole resource manage kv-clone --yes");
  const second = await primary((name) => name !== first.name);

  await cluster.sh(first, `systole resource unmanage kv-clone --yes --wait; ${cli} REPLICAOF NO ONE`);
  await set("meanwhile");
  await cluster.sh(second, `${cli} SHUTDOWN`);
  await eventually(
    () => cluster.sh(second, `runuser -u redis -- redis-server /etc/redis/redis.conf; ${cli} PING`),
    "a server",
  );
  await eventually(async () => {
    await cluster.client(one).call("checkup", {});
    return problemsOf(statusOfReport(await cluster.client(one).call("status", {}))).some(
      ({ code }) => code === "stray-copy",
    );
  }, "two primaries are reported");
  assert.notEqual((await cluster.attempt(one, "systole resource manage kv-clone --yes")).code, 0);

  await cluster.sh(first, `${cli} SHUTDOWN NOSAVE`);
  await cluster.sh(one, "systole resource manage kv-clone --yes");
  await set("after");
  assert.equal(await cluster.sh("client", `${cli} -h 192.0.2.10 EXISTS before handed-over meanwhile after`), "4");
});
