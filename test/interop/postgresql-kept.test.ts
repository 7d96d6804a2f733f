// Tests which data of real PostgreSQL servers is kept when they cannot follow their primary, and what happens without
// room for it. postgresql-cluster.ts describes the cluster.

import assert from "node:assert/strict";
import { appendFileSync, readdirSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { asPostgres, BINARIES, count, replicating, skip } from "./postgresql-cluster.ts";
import { clientOn, pollUntil, promotedOn } from "./replicated.ts";

type Site = Awaited<ReturnType<typeof replicating>>;

const dataOf = ({ own }: Site, { name }: ClusterNode) => own[name]?.["dataDirectory"] ?? "";
const keptOn = (site: Site, node: ClusterNode) =>
  readdirSync(dirname(dataOf(site, node))).filter((name) => name.includes(".kept-"));

/** Powers the primary off after a commit that no standby has, and starts it again. Resolves with its successor. */
async function failOverWithOwnCommit(site: Site, primary: ClusterNode): Promise<ClusterNode> {
  const { cluster, sql } = site;
  const [witness = primary] = cluster.nodes.filter((node) => node !== primary);
  const senders = sql(primary, "SELECT string_agg(pid::text, ' ') FROM pg_stat_replication") ?? "";
  for (const pid of senders.split(" ")) process.kill(Number(pid), "SIGSTOP");
  assert.equal(sql(primary, "INSERT INTO patients VALUES (0)"), "");
  await cluster.powerOff(primary);

  const successor = await promotedOn(cluster, witness, 2, (on) => on !== primary.name);
  assert.equal(sql(successor, count), "1000");
  cluster.start(primary);
  await cluster.together(...cluster.nodes);
  return successor;
}

async function untilWaitingForRoom({ cluster }: Site, node: ClusterNode): Promise<void> {
  const advice = `systole resource reinit db --node ${node.name}`;
  const isWaiting = async () => {
    const status = await cluster.sh(node, "systole status --json");
    return status.includes("MiB are needed") && status.includes(advice);
  };
  await eventually(isWaiting, `${node.name} waits for room`);
}

test("the former primary's own commit is kept and named, and without room only `reinit` discards it", {
  skip,
}, async (t) => {
  const site = await replicating(t, undefined, { synchronous: "off" });
  const { cluster, one, own, sql } = site;
  const second = await failOverWithOwnCommit(site, one);
  await promotedOn(cluster, one, 3);
  const [kept = ""] = keptOn(site, one);
  const salvage = `${BINARIES}/postgres --single -D ${dirname(dataOf(site, one))}/${kept} -c config_file=${own["n1"]?.["configuration"]} postgres`;
  const check = `echo "SELECT 'rows=' || count(*) FROM patients" | ${salvage} | grep rows=1001`;
  asPostgres("sh", "-ec", `rm ${dirname(dataOf(site, one))}/${kept}/standby.signal; ${check}`);
  assert.ok((await cluster.sh(one, "systole incident last --json")).includes(kept));

  // No disk has room for this much WAL.
  for (const node of cluster.nodes) {
    appendFileSync(own[node.name]?.["configuration"] ?? "", "max_wal_size = 1000TB\n");
    assert.equal(sql(node, "SELECT pg_reload_conf()"), "t");
  }
  await failOverWithOwnCommit(site, second);
  await untilWaitingForRoom(site, second);
  assert.match(await cluster.sh(second, "systole incident last --json"), /MiB are needed/);
  await cluster.sh(one, `systole resource reinit db --node ${second.name} --yes`);
  await promotedOn(cluster, one, 3);
  assert.deepEqual([sql(second, count), keptOn(site, second)], ["1000", []]);
});

test("standbys that cannot follow a primary from a snapshot are replaced: kept, or discarded by `reinit`", {
  skip,
}, async (t) => {
  const site = await replicating(t, undefined, { synchronous: "off" });
  const { cluster, one, two, three, own, sql } = site;
  const data = dataOf(site, one);
  const pgControl = (...args: readonly string[]) => {
    const options = ["-D", data, "-l", `${data}.log`, "-o", `-c config_file=${own["n1"]?.["configuration"]}`];
    const command = ["runuser", "-u", "postgres", "--", `${BINARIES}/pg_ctl`, ...options, ...args];
    assert.notEqual(clientOn(cluster, one, ...command), undefined);
  };

  assert.equal(sql(one, "CHECKPOINT"), "");
  asPostgres("sh", "-ec", `cp -a ${data} ${data}.snapshot; rm ${data}.snapshot/postmaster.pid`);
  assert.equal(sql(one, "INSERT INTO patients SELECT generate_series(1, 500)"), "");
  for (const node of [two, three]) await pollUntil(`the rows on ${node.name}`, () => sql(node, count), "1500");

  await cluster.sh(two, "systole maintenance on --yes --wait");
  pgControl("stop", "-m", "immediate");
  asPostgres("cp", "-a", `${data}.snapshot/.`, data);
  pgControl("start");
  assert.equal(sql(one, "CREATE TABLE later AS SELECT repeat('x', n % 9) FROM generate_series(1, 5000) n"), "");
  await cluster.sh(two, "systole maintenance off --yes");

  for (const node of cluster.nodes) await pollUntil(`the rows on ${node.name}`, () => sql(node, count), "1000");
  await promotedOn(cluster, two, 3, (on) => on === "n1");
  assert.deepEqual([keptOn(site, two).length, keptOn(site, three).length], [1, 1]);

  // Data that cannot be rewound: the node holds another database, and no disk has room for this much WAL.
  assert.equal(sql(one, "ALTER SYSTEM SET max_wal_size = '1000TB'"), "");
  assert.equal(sql(one, "SELECT pg_reload_conf()"), "t");
  await cluster.sh(two, "systole standby n3 --wait");
  const foreign = dataOf(site, three);
  asPostgres(
    "sh",
    "-ec",
    `rm -r ${foreign} ${foreign}.kept-*; ${BINARIES}/initdb -N ${foreign}; touch ${foreign}/mine`,
  );
  await cluster.sh(two, "systole online n3 --wait; systole resource reinit db --node n3 --yes");
  await untilWaitingForRoom(site, three);
  await cluster.sh(two, "systole resource reinit db --node n3 --yes");
  await pollUntil("the rows on n3", () => sql(three, count), "1000");
  assert.deepEqual([keptOn(site, three), readdirSync(foreign).includes("mine")], [[], true]);
});
