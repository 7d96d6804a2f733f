// Failovers at awkward moments: right after a promotion, before a monitor of the recipe's interval has run anywhere;
// and after a slow fence.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays");
/** The `psql` in PATH is a Perl wrapper, too costly for polling. */
const PSQL = "/usr/lib/postgresql/15/bin/psql";

test("PostgreSQL loses no commit when two primaries in a row lose power with WAL that they have not sent", {
  skip: skip || requires({ pg_ctlcluster: "postgresql" }),
}, async (t) => {
  const cluster = await recipeCluster(t);
  const [one, two] = [cluster.node("n1"), cluster.node("n2")];
  const sql = (text: string) =>
    cluster.sh(
      "client",
      `PGPASSWORD=my-password ${PSQL} -XAtq 'host=192.0.2.10 user=postgres connect_timeout=9' -c "${text}"`,
    );
  const commit = (id: number) => eventually(() => sql(`INSERT INTO patients VALUES (${id})`), `commit ${id}`);
  const crash = async (node: ClusterNode) => {
    cluster.networks?.cable(node.id, "service", false);
    const unsent = "SET synchronous_commit = local; INSERT INTO patients SELECT 0 FROM generate_series(1, 5000)";
    await cluster.sh(node, `runuser -u postgres -- ${PSQL} -Xqc '${unsent}'`);
    await cluster.powerOff(node);
  };
  const powerOn = async (node: ClusterNode) => {
    // No reboot has emptied /run, and the dead server may still be a zombie.
    await cluster.sh(node, "rm -f /run/postgresql/.s.* /var/lib/postgresql/15/main/postmaster.pid");
    await cluster.sh(node, "ip address flush dev eth0 to 192.0.2.10/32");
    cluster.start(node);
  };
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, two, 3);
  await sql("CREATE TABLE patients AS SELECT 1 AS id");

  await crash(one);
  await commit(2);
  const second = cluster.node(await cluster.runs(two, "db-ip", (on) => on !== "n1"));
  await crash(second);
  await powerOn(one);
  await commit(3);
  await powerOn(second);
  await promotedOn(cluster, one, 3);
  const ids = `runuser -u postgres -- ${PSQL} -XAtc 'SELECT array_agg(DISTINCT id) FROM patients'`;
  for (const node of cluster.nodes)
    await eventually(
      async () => assert.equal(await cluster.sh(node, ids), "{1,2,3}") ?? true,
      `the commits on ${node.name}`,
    );
});

test("Redis keeps its keys when the server is killed just after a switchover to it, and restarts empty", {
  skip: skip || requires({ "redis-server": "redis-server", "redis-cli": "redis-tools" }),
}, async (t) => {
  const cluster = await recipeCluster(t);
  const cli = "timeout 5 redis-cli -e --no-auth-warning -a my-password";
  const set = (key: string) => eventually(() => cluster.sh("client", `${cli} -h 192.0.2.10 SET ${key} kept`), key);
  const hasKey = (node: ClusterNode, key: string) =>
    eventually(async () => (await cluster.sh(node, `${cli} GET ${key}`)) === "kept", `${key} on ${node.name}`);
  await followRecipe(cluster, "docs/reference/agents/redis.md");
  await set("before");
  for (const node of cluster.nodes) await hasKey(node, "before");
  const first = await cluster.runs(cluster.node("n1"), "kv-ip");
  const second = cluster.node(first === "n1" ? "n2" : "n1");
  const move = `systole resource move kv-clone ${second.name} --promoted --yes`;
  await eventually(() => cluster.sh(second, move), "a switchover, once its target is in sync");
  const pid = `$(${cli.replace("5", "60")} INFO server | tr -d '\\r' | sed -n 's/^process_id://p')`;
  await cluster.sh(second, `kill -KILL ${pid}; rm -rf /var/lib/redis/*; systole resource clear kv-clone --yes`);
  await set("after");
  for (const node of cluster.nodes) for (const key of ["after", "before"]) await hasKey(node, key);
});

test("Redis fails over on two nodes although the fence takes longer than the lag limit", {
  skip: skip || requires({ "redis-server": "redis-server", "redis-cli": "redis-tools" }),
}, async (t) => {
  const cluster = await recipeCluster(t, 2, { quorum: { twoNode: true } });
  const cli = "timeout 5 redis-cli -e --no-auth-warning -a my-password -h 192.0.2.10";
  const one = cluster.node("n1");
  await followRecipe(cluster, "docs/reference/agents/redis.md");
  await cluster.sh(one, "systole resource update power --param pcmk_delay_base=25s --yes --wait");
  await eventually(() => cluster.sh("client", `${cli} SET before kept`), "a write");
  await eventually(async () => /replicas in sync 1/.test(await cluster.sh(one, "systole status")), "a replica in sync");
  const primary = cluster.node(await cluster.runs(one, "kv-ip"));
  for (const node of cluster.nodes)
    await eventually(
      async () => (await cluster.sh(node, `${cli.replace(/ -h .*/, "")} GET before`)) === "kept",
      "the key",
    );
  await cluster.powerOff(primary);
  await eventually(async () => (await cluster.sh("client", `${cli} GET before`)) === "kept", "the failover");
});
