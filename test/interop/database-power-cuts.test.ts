// Cuts the power under a writer of each database recipe, while the replicas lag. The disks lose what was not synced.
// Every acknowledged write must then be on the primary, or in a kept copy that the manual's commands can read.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { PAGES, type ProcedureName } from "../docs/database-procedures.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { addDisk, cutPower, restorePower, VOLATILE_DISKS } from "../lab/volatile-disk.ts";
import { type Database, PASSWORD, PGDATA, POSTGRESQL, REDIS } from "../soak/databases/database.ts";
import { DatabaseSite } from "./database-site.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", ...VOLATILE_DISKS, POSTGRESQL.programs, REDIS.programs, {});

/** The replicas need a minute for the backlog, and keep confirming what they get. */
const SLOW_LINK = "tbf rate 256kbit burst 16k latency 50ms";
/** Time for about ten writes. It cannot be a condition, because synchronous commits wait for the backlog. */
const LAG_MS = 1_500;

interface Subject {
  readonly database: Database;
  /** Sends 2 MB to the replicas, and does not wait for them. */
  readonly backlog: string;
  /** The path of a kept copy in the manual. */
  readonly keptCopy: string;
  readonly salvage: ProcedureName;
  /** Makes that procedure print the numbers. */
  printing(script: string): string;
}

const SUBJECTS = {
  postgresql: {
    database: POSTGRESQL,
    backlog: "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'backlog', repeat('x', 2000000));",
    keptCopy: `${PGDATA}.kept-TIME`,
    salvage: [PAGES.replication, "kept copy"],
    printing: (script) => `${script}\nsed -n '/^COPY public.writes/,/^\\\\/p' salvage.sql`,
  },
  redis: {
    database: REDIS,
    backlog: REDIS.requests.churn,
    keptCopy: `${REDIS.disk}/dump.rdb.kept-TIME`,
    salvage: [PAGES.redis, "kept snapshot"],
    printing: (script) => script.replace("DBSIZE", REDIS.requests.list),
  },
} as const satisfies Record<string, Subject>;

async function install(t: TestContext, { database }: Subject, adapt?: (script: string) => string) {
  const site = new DatabaseSite(await recipeCluster(t), database);
  for (const node of site.cluster.nodes) await addDisk(site.cluster, node, database.disk);
  await site.onEveryNode(`echo 'user application on >${PASSWORD} ~* &* +@all' >> ${REDIS.configuration}`);
  await site.install(t, adapt);
  // The files that the recipe has written, such as .pgpass, are not seconds old at a real site.
  await site.onEveryNode(`sync -f ${database.disk}`);
  return site;
}

/** Resolves with the machines that are off. */
async function cutWhileLagging(site: DatabaseSite, subject: Subject, victims: "primary" | "all") {
  const { cluster } = site;
  const primary = await site.whole();
  const replicas = cluster.nodes.filter((node) => node !== primary);
  const onLinks = (change: string, qdisc = "") =>
    cluster.sh("client", replicas.map(({ id }) => `tc qdisc ${change} dev lan${id} root ${qdisc}`).join("\n"));

  await onLinks("add", SLOW_LINK);
  await site.request(subject.backlog);
  await sleep(LAG_MS);

  const nodes = victims === "all" ? cluster.nodes : [primary];
  await cutPower(cluster, nodes, subject.database.disk);
  await onLinks("del");
  return nodes;
}

async function keptNumbers(site: DatabaseSite, subject: Subject, node: ClusterNode): Promise<number[]> {
  const [prefix = ""] = subject.keptCopy.split("TIME");
  const times = await site.cluster.sh(node, `compgen -G '${prefix}*' | sed 's|${prefix}||' || true`);

  const numbers: number[] = [];
  for (const time of times.split("\n").filter((line) => line !== "")) {
    const adapt = (script: string) => subject.printing(script.replaceAll("kept-TIME", `kept-${time}`));
    const output = await site.follow(subject.salvage, { node, adapt });
    numbers.push(...(output.match(/^\d+$/gm) ?? []).map(Number));
  }
  return numbers;
}

async function assertSurvives(t: TestContext, site: DatabaseSite, subject: Subject, victims: "primary" | "all") {
  const { cluster, writer } = site;
  const { disk, resource } = subject.database;
  const off = await cutWhileLagging(site, subject, victims);

  // The failover comes first: a primary that returns in time would simply continue.
  const witness = cluster.nodes.find((node) => !off.includes(node));
  if (witness !== undefined)
    await promotedOn(cluster, witness, 2, (name) => !off.includes(cluster.node(name)), resource);
  for (const node of off) await restorePower(cluster, node, disk);
  await cluster.together(...cluster.nodes);

  const missing = await site.newlyLost();
  const kept: number[] = [];
  for (const node of cluster.nodes) kept.push(...(await keptNumbers(site, subject, node)));
  t.diagnostic(`the primary lacks ${missing.length} of ${writer.acknowledged.length} acknowledged writes`);
  assert.deepEqual(
    missing.filter((number) => !kept.includes(number)),
    [],
    "acknowledged writes are neither on the primary nor in a kept copy",
  );
}

const POSTGRESQL_CASES = {
  "the recipe": (script: string) => script,
  "default parameters": (script: string) => script.replace("--param synchronous=on", ""),
  "synchronous=off": (script: string) => script.replace("synchronous=on", "synchronous=off"),
};

for (const [name, adapt] of Object.entries(POSTGRESQL_CASES))
  test(`PostgreSQL with ${name}: the primary loses power`, { skip }, async (t) => {
    const site = await install(t, SUBJECTS.postgresql, adapt);
    await assertSurvives(t, site, SUBJECTS.postgresql, "primary");
  });

test("the recipe of Redis", { skip }, async (t) => {
  const site = await install(t, SUBJECTS.redis);

  await t.test("the primary loses power", (step) => assertSurvives(step, site, SUBJECTS.redis, "primary"));
  await t.test("all machines lose power", (step) => assertSurvives(step, site, SUBJECTS.redis, "all"));
});
