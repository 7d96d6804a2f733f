// Real Redis servers, set up by the recipe of their page, with a client that uses the virtual IP.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import { untilDisksRest } from "../lab/idle-disks.ts";
import { followHealthyRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", {
  "redis-server": "redis-server",
  "redis-cli": "redis-tools",
  openssl: "openssl",
});

/** `replace("5", ...)` gives it a longer timeout. */
const CLI = "timeout 5 redis-cli -e --no-auth-warning -a my-password";
const VIRTUAL_IP = "-h 192.0.2.10";

/**
 * Helpers for the cluster's Redis. `cli` is the client with its options. `answers` polls until a command gives the
 * wanted output, and `crash` kills a node's server.
 */
function redisIn(cluster: Cluster, cli = CLI) {
  const state = async () => (await cluster.attempt(cluster.node("n1"), "systole status")).out;
  const answers = (host: string, command: string, wanted: RegExp) =>
    eventually(
      async () => assert.match(await cluster.sh("client", `${cli} ${host} ${command}`), wanted) ?? true,
      command,
      {
        state,
      },
    );
  /**
   * Resolves with the primary, once all these nodes could take over. The primary has the promotion score 1000, and a
   * replica in sync at least 100.
   */
  const settled = async (nodes: readonly ClusterNode[] = cluster.nodes): Promise<ClusterNode> => {
    const [witness = cluster.node("n1")] = nodes;
    const name = await cluster.until("a primary, and replicas in sync", () => {
      const status = cluster.status(witness);
      const scoreOf = (node: ClusterNode) =>
        Number(status?.nodes.find(({ name }) => name === node.name)?.attributes["master-kv"]);
      const isReady = status?.transition === undefined && nodes.every((node) => scoreOf(node) >= 100);
      return isReady ? nodes.find((node) => scoreOf(node) === 1_000)?.name : undefined;
    });
    await cluster.runs(witness, "kv-ip", (on) => on === name);
    return cluster.node(name);
  };
  const others = (node: ClusterNode) => cluster.nodes.filter((one) => one !== node);
  const crash = (node: ClusterNode) =>
    cluster.sh(node, `kill -KILL $(${cli.replace("5", "60")} INFO server | tr -d '\\r' | sed -n 's/^process_id://p')`);
  return { answers, settled, others, crash };
}

test("the recipe of redis: a move under load, a restart of all servers, a damaged file, a pulled cable, a crash, and a loss of power", {
  skip,
}, async (t) => {
  const cluster = await recipeCluster(t);
  const { answers, settled, others, crash } = redisIn(cluster);
  await followHealthyRecipe(cluster, "docs/reference/agents/redis.md", settled);
  const first = await settled();
  await answers(VIRTUAL_IP, "SET before kept", /OK/);
  await untilDisksRest(cluster);

  const [second = first] = others(first);
  const writer = cluster.attempt("client", `${CLI.replace("5", "120")} ${VIRTUAL_IP} -r -1 -i 0.002 INCR count`);
  await answers(VIRTUAL_IP, "EXISTS count", /1/);
  await cluster.sh(
    first,
    `systole resource move kv-clone ${second.name} --promoted --yes; systole resource clear kv-clone --yes`,
  );
  const acknowledged = (await writer).out.match(/^\d+$/gm)?.at(-1);
  assert.equal(await settled(), second);
  // The reply to the last write may have been lost when the address moved.
  await answers(VIRTUAL_IP, "GET count", new RegExp(`^(${acknowledged}|${Number(acknowledged) + 1})$`));

  await cluster.sh(first, "systole resource stop kv-clone --yes --wait; systole resource start kv-clone --wait");
  const third = await settled();
  await answers(VIRTUAL_IP, "SET after kept", /OK/);
  for (const { id } of others(third)) await answers(`-h 192.0.2.${id}`, "GET after", /kept/);

  const [damaged = third] = others(third);
  const damage = 'for file in /var/lib/redis/appendonlydir/*.incr.aof; do echo damage >>"$file"; done';
  await cluster.sh(damaged, `systole standby ${damaged.name} --wait; ${damage}; systole online ${damaged.name} --wait`);
  await answers(`-h 192.0.2.${damaged.id}`, "GET after", /kept/);
  await cluster.sh(damaged, "grep -q damage /var/lib/redis/appendonlydir.kept-*/*.incr.aof");
  await settled();

  cluster.networks?.cable(third.id, "service", false);
  const fourth = await settled(others(third));
  await answers(VIRTUAL_IP, "SET unplugged kept", /OK/);
  cluster.networks?.cable(third.id, "service", true);
  assert.equal(await settled(), fourth);

  // This write comes after the position that the agent has last stored in the data (its marker), and no replica gets
  // it.
  const block = (verb: string) =>
    others(fourth)
      .map(({ id }) => `ip route ${verb} blackhole 192.0.2.${id}`)
      .join("; ");
  await cluster.sh(fourth, `${block("add")}; ${CLI} SET unreplicated ${"k".repeat(999)}`);
  const since = cluster.watch.events.length;
  await crash(fourth);
  await cluster.event("a promotion", since, { code: "promote-done", resource: "kv" });
  await cluster.sh(fourth, block("del"));
  await answers(VIRTUAL_IP, "STRLEN unreplicated", /^999$/);

  const fifth = await settled();
  await cluster.powerOff(fifth);
  await settled(others(fifth));
  await answers(VIRTUAL_IP, "MGET before after unplugged", /^kept\nkept\nkept$/);
});

test("with TLS, a renamed CONFIG and snapshots: existing data, a crash, and a foreign database", {
  skip,
}, async (t) => {
  const cluster = await recipeCluster(t);
  const certificate = await cluster.sh(
    "client",
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=redis -addext subjectAltName=IP:127.0.0.1 -keyout -",
  );
  const files = ["cert", "key", "ca-cert"].map((name) => `tls-${name}-file /etc/redis/tls.pem`).join("\n");
  const settings = `${files}\ntls-auth-clients optional\nrename-command CONFIG ""\nrepl-diskless-sync-delay 0`;
  for (const node of cluster.nodes)
    await cluster.sh(
      node,
      `echo '${certificate}' >/etc/redis/tls.pem
      echo 'bind *\nrequirepass my-password\nmasterauth my-password\n${settings}' >>/etc/redis/redis.conf`,
    );
  const createDatabase = (node: ClusterNode, key: string) =>
    cluster.sh(
      node,
      `rm -f /var/lib/redis/dump.rdb; runuser -u redis -- redis-server /etc/redis/redis.conf
      until ${CLI} SET ${key} kept; do sleep 0.1; done; ${CLI} SHUTDOWN SAVE`,
    );
  const { answers, settled, others, crash } = redisIn(cluster, `${CLI} --tls --insecure`);
  const first = cluster.node("n3");
  await createDatabase(first, "existing");
  await cluster.sh(
    first,
    `systole resource create kv redis --promotable --monitor 1s --param password=my-password --param tlsCa=/etc/redis/tls.pem \
      --param "addresses=n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3"
    systole resource create kv-ip ip-address --param address=192.0.2.10/24 --param device=eth0
    systole constraint add kv-ip with promoted kv-clone --yes`,
  );
  assert.equal(await settled(), first);
  await answers(VIRTUAL_IP, "SET unsaved kept", /OK/);
  for (const { id } of others(first)) await answers(`-h 192.0.2.${id}`, "GET unsaved", /kept/);

  await crash(first);
  const second = await settled(others(first));
  await settled();
  await answers("-h 192.0.2.3", "MGET existing unsaved", /^kept\nkept$/);

  await cluster.sh(second, "systole standby n3 --yes --wait");
  await createDatabase(first, "foreign");
  await cluster.sh(second, "systole online n3");
  await eventually(
    async () => /reinit kv --node n3/.test((await cluster.attempt(second, "systole status")).out),
    "advice",
  );
  assert.notEqual((await cluster.attempt(second, "systole resource move kv-clone n3 --promoted --yes")).code, 0);
  await answers("-h 192.0.2.3", "GET foreign", /kept/);
  await cluster.sh(second, "systole resource reinit kv --node n3 --yes");
  assert.equal(await settled(), second);
  await answers("-h 192.0.2.3", "MGET foreign unsaved", /^kept$/);
  await cluster.sh(first, "grep -q foreign /var/lib/redis/dump.rdb.kept-*");
});

test("with ACL users: a primary that refuses the agent stays, and a slow save completes", {
  skip,
}, async (t) => {
  const cluster = await recipeCluster(t);
  const users =
    readFileSync(new URL("../../docs/reference/agents/redis.md", import.meta.url), "utf8").match(/^ +user .*$/gm) ?? [];
  const settings = ["bind *", "protected-mode no", "unixsocket /run/kv/redis.sock", "repl-diskless-sync-delay 0"];
  const text = [...settings, ...users, "user admin on >my-password ~* +@all"].join("\n");
  for (const node of cluster.nodes) await cluster.sh(node, `echo '${text}' >>/etc/redis/redis.conf`);
  const cli = `${CLI} --user admin`;
  const { answers, settled } = redisIn(cluster, cli);
  const n1 = cluster.node("n1");
  await cluster.sh(
    n1,
    `systole resource create kv redis --promotable --monitor 1s --param aclUser=agent --param password=agent-password \
      --param replicationUser=replica --param replicationPassword=replica-password --param "addresses=n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3"
    systole resource create kv-ip ip-address --param address=192.0.2.10/24 --param device=eth0
    systole constraint add kv-ip with promoted kv-clone --yes`,
  );
  const first = await settled();
  const pid = async () => /process_id:(\d+)/.exec(await cluster.sh(first, `${cli} INFO server`))?.[1];
  const before = await pid();

  await cluster.sh(first, `${cli} ACL SETUSER agent off`);
  await eventually(async () => /WRONGPASS/.test((await cluster.attempt(n1, "systole status")).out), "degraded");
  await answers(VIRTUAL_IP, "SET during kept", /OK/);
  await cluster.sh(first, `${cli} ACL SETUSER agent on`);
  assert.deepEqual([await settled(), await pid()], [first, before]);

  // Every copy takes 8 s to save the key, which no snapshot has yet.
  for (const node of cluster.nodes) await cluster.sh(node, `${cli} CONFIG SET rdb-key-save-delay 8000000`);
  await cluster.sh(n1, "systole resource stop kv-clone --yes --wait; systole resource start kv-clone --wait");
  await settled();
  await answers(VIRTUAL_IP, "GET during", /kept/);
});
