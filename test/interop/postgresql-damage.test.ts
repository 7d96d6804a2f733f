// Damages the data directory of a running PostgreSQL standby.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compareFiles } from "../../runtime/client/diagnostics/compare.ts";
import { planDrill } from "../../runtime/client/drill/drill.ts";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { operatorOf } from "./drill-operator.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  nft: "nftables",
});

const PSQL = "runuser -u postgres -- /usr/lib/postgresql/15/bin/psql -XAtq -v ON_ERROR_STOP=1";
const CUT_FROM_N1 = `nft 'add table ip cut; add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in ip saddr 192.0.2.1 drop'`;
const SHOP = "it's a|shop";
const SCHEMA = `CREATE TABLE lost (id int); CREATE TABLE locked (id int PRIMARY KEY); CREATE UNLOGGED TABLE cache (id serial PRIMARY KEY);
CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY HASH (id); CREATE TABLE emptied AS SELECT 1 id; VACUUM FREEZE emptied;`;
/** Ordinary work that creates, empties and removes files. */
const CHURN = `CREATE TEMP TABLE scratch (id int PRIMARY KEY); CREATE TABLE churn AS SELECT 1 id; CREATE INDEX CONCURRENTLY ON churn (id);
VACUUM churn; DELETE FROM churn; VACUUM churn; TRUNCATE churn; VACUUM FULL churn, pg_class; DROP TABLE churn;
CREATE DATABASE passing STRATEGY file_copy; DROP DATABASE passing;`;
/**
 * Files that a login needs, with the command that damages each (`: >` empties it). Each is damaged in a database of its
 * own. 1259 is pg_class, 2610 pg_index, and 2662 an index.
 */
const LOGIN_FILES = { PG_VERSION: "rm", "pg_filenode.map": ": >", 1259: ": >", 2610: ": >", 2662: "rm" };

const replayedUpTo = (position: string) => `SELECT pg_last_wal_replay_lsn() >= '${position}'`;

test("damaged data is a fault of its standby, and ordinary work is none", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, cluster.node("n2"), 3);
  const { session } = operatorOf(cluster);
  const sql = (node: string, text: string, database = "postgres") =>
    cluster.sh(cluster.node(node), `cd /; ${PSQL} -d "${database}" <<'END'\n${text}\nEND`);
  const data = await sql("n2", "SHOW data_directory");
  const inData = (script: string) => cluster.sh(cluster.node("n2"), `cd ${data} && ${script}`);
  const comparisons = async () => (await compareFiles(session, "db")).comparisons;
  const differences = async () =>
    (await comparisons()).flatMap((pair) => pair.differences.map(({ code, node, path }) => `${code} ${node} ${path}`));

  for (const name of [SHOP, ...Object.keys(LOGIN_FILES)])
    await sql("n1", `CREATE DATABASE "${name}" STRATEGY file_copy`);
  await sql("n1", SCHEMA, SHOP);
  await inData("mkdir -m 700 lost+found pg_wal/lost+found && touch pg_wal/ballast");
  for (let round = 0; round < 3; round += 1)
    assert.deepEqual((await Promise.all([differences(), sql("n1", CHURN, SHOP)]))[0], []);

  const position = await sql("n1", "SELECT pg_current_wal_lsn()");
  await eventually(async () => (await sql("n2", replayedUpTo(position))) === "t", "replay");
  await sql("n2", "CHECKPOINT");

  const commands = new Map<string, string>();
  for (const [name, command] of Object.entries({
    lost: "rm",
    locked: "chown root",
    locked_pkey: ": >",
    emptied: ": >",
  }))
    commands.set(await sql("n2", `SELECT pg_relation_filepath('${name}')`, SHOP), command);
  for (const [name, command] of Object.entries(LOGIN_FILES))
    commands.set(`base/${await sql("n2", `SELECT oid FROM pg_database WHERE datname = '${name}'`)}/${name}`, command);

  const replayer = () => sql("n2", "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'");
  const before = await replayer();
  // As after a restart. Without this cache, a login with an empty pg_class crashes the server.
  await inData("rm base/*/pg_internal.init");
  await inData([...commands].map(([path, command]) => `${command} ${path}`).join(" && "));

  const expected = [...commands.keys()].map((path) => `damaged n2 ${data}/${path}`);
  await eventually(async () => (await comparisons()).every(({ limits }) => limits.length === 0), "all is checked");
  assert.deepEqual((await differences()).sort(), expected.sort());
  assert.deepEqual(
    (await planDrill(session, "db")).plan.skipped.map(({ node }) => node),
    ["n2"],
  );
  assert.equal(await replayer(), before);
});

test("a failover promotes the intact standby, with the commits that only a damaged one had", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  const [primary, damaged, intact] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const sql = (node: ClusterNode, text: string) => cluster.sh(node, `cd /; ${PSQL} -c "${text}"`);
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, intact, 3);

  // 226 rows fill exactly one page. Autovacuum would log an image of that page, and its replay would undo the damage.
  await sql(primary, "CREATE TABLE lost WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 226) id");

  // A restart replays all since the last restartpoint, and a restartpoint needs a checkpoint that has been replayed.
  await sql(primary, "CHECKPOINT");
  const position = await sql(primary, "SELECT pg_current_wal_lsn()");
  await eventually(async () => (await sql(damaged, replayedUpTo(position))) === "t", "replay");
  await sql(damaged, "CHECKPOINT");

  const path = await sql(damaged, "SELECT pg_relation_filepath('lost')");
  const file = `${await sql(damaged, "SHOW data_directory")}/${path}`;
  await cluster.sh(damaged, `rm ${file}`);
  const { session } = operatorOf(cluster);
  const isReported = async () => JSON.stringify(await compareFiles(session, "db")).includes(file);
  await eventually(isReported, "a survey finds the loss");
  const score = () => cluster.status(intact)?.nodes.find(({ name }) => name === "n2")?.attributes["master-db"];
  await eventually(() => score()?.startsWith("-") === true, "the next scan", { timeoutMs: 120_000 });

  // The first page is full, so replay creates the file again with that page empty.
  await sql(primary, "CHECKPOINT");
  await cluster.sh(primary, "systole resource restart db --node n2 --yes --wait");
  await sql(primary, "INSERT INTO lost VALUES (0)");
  await eventually(async () => (await sql(damaged, "SELECT count(*) FROM lost")) === "1", "the file is back");
  assert.ok(await isReported());

  await cluster.sh(intact, CUT_FROM_N1);
  await sql(primary, "CREATE TABLE latest AS SELECT 2 id");
  await cluster.powerOff(primary);
  await cluster.runs(intact, "db-ip", (node) => node !== "n1");
  assert.equal(await sql(intact, "SELECT pg_is_in_recovery(), (SELECT count(*) FROM lost), * FROM latest"), "f|227|2");

  await cluster.sh(intact, "systole resource reinit db --node n2 --yes");
  await eventually(async () => (await sql(damaged, "SELECT count(*) FROM lost")) === "227", "the new copy");
  await eventually(() => Number(score()) > 0, "n2 may be promoted again");
});
