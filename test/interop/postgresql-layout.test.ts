// Tests common PostgreSQL setups: a tablespace, WAL on another disk, and a manual start during maintenance.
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

const skip = requires("namespaces", "overlays", { pg_ctlcluster: "postgresql" });
const DATA = "/var/lib/postgresql/15/main";
const BINARIES = "/usr/lib/postgresql/15/bin";
const SETTINGS = "/etc/postgresql/15/main/conf.d/systole.conf";
const SPACE = "/srv/disk/space";
const WAL = "/srv/disk/wal";

test("a copy keeps tablespaces and linked WAL in their places, and a server started by hand is adopted", {
  skip,
}, async (t) => {
  const cluster = await recipeCluster(t, 2, { quorum: { twoNode: true } });
  const [one, two] = [cluster.node("n1"), cluster.node("n2")];
  const sql = (node: ClusterNode, text: string) =>
    cluster.sh(node, `runuser -u postgres -- ${BINARIES}/psql -XAtqc "${text}"`);
  const shows = (pattern: RegExp) =>
    eventually(
      async () => assert.match(await cluster.sh(one, "systole status"), pattern) ?? true,
      `status shows ${pattern}`,
    );
  const hasRows = async (node: ClusterNode) => {
    await promotedOn(cluster, one, 2);
    await eventually(async () => (await sql(node, "SELECT count(*) FROM scans")) === "100", `rows on ${node.name}`);
  };
  const whileStopped = (script: string) =>
    cluster.sh(two, `systole standby n2 --wait --force; ${script}; systole online n2`);
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, one, 2);
  for (const node of cluster.nodes) await cluster.sh(node, `mkdir -p ${SPACE}; chown postgres /srv/disk ${SPACE}`);
  await sql(one, `CREATE TABLESPACE space LOCATION '${SPACE}'`);
  await sql(one, "CREATE TABLE scans TABLESPACE space AS SELECT generate_series(1, 100)");
  await hasRows(two);

  await whileStopped(`mv ${DATA}/pg_wal ${WAL}; ln -s ${WAL} ${DATA}/pg_wal; mv ${SPACE} ${SPACE}.unmounted`);
  await shows(/tablespace in \/srv\/disk\/space is missing/);
  await cluster.sh(two, `mv ${SPACE}.unmounted ${SPACE}`);
  await hasRows(two);

  const postmaster = await cluster.sh(two, `mkdir ${SPACE}/PG_14_other; head -1 ${DATA}/postmaster.pid`);
  const refused = await cluster.attempt(one, "systole resource reinit db --node n2 --yes");
  assert.match(refused.err, /not part of this database/);
  assert.equal(await cluster.sh(two, `rmdir ${SPACE}/PG_14_other; head -1 ${DATA}/postmaster.pid`), postmaster);

  await cluster.sh(
    two,
    `touch ${WAL}/mine; cd ${SPACE}/PG_15_*; touch mine; systole resource reinit db --node n2 --yes`,
  );
  await eventually(() => cluster.sh(two, `test -d ${DATA}.kept-*; test -d ${DATA}`), "the copy");
  await hasRows(two);
  assert.equal(await cluster.sh(two, `readlink ${DATA}/pg_wal ${DATA}/pg_tblspc/*`), `${WAL}\n${SPACE}`);
  await cluster.sh(two, `ls ${DATA}.kept-*/pg_wal/mine ${DATA}.kept-*/pg_tblspc/*/*/mine`);
  assert.equal(await cluster.sh(two, `find ${WAL} ${SPACE} -name mine`), "");

  // A new node, where only the empty directories belong to the user.
  const update = `systole resource update db --param walDirectory=${WAL} --yes --wait`;
  await whileStopped(`rm -r ${DATA} ${SPACE}/* ${WAL}/*; chown root /srv/disk; ${update}`);
  await eventually(() => cluster.sh(two, `test -d ${DATA}`), "the first copy");
  await hasRows(two);
  assert.equal(await cluster.sh(two, `readlink ${DATA}/pg_wal`), WAL);

  // Until the primary has run with a lower setting, no standby can.
  const connections = (node: ClusterNode) => sql(node, "SHOW max_connections");
  for (const node of cluster.nodes) await cluster.sh(node, `echo max_connections = 50 >> ${SETTINGS}`);
  await whileStopped("true");
  await hasRows(two);
  assert.equal(await connections(two), "100");

  const restartByHand = async (node: ClusterNode) => {
    await cluster.sh(node, `runuser -u postgres -- ${BINARIES}/pg_ctl -D ${DATA} stop`);
    await cluster.sh(node, "pg_ctlcluster --skip-systemctl-redirect 15 main start >/dev/null 2>&1");
    return await cluster.sh(node, `head -1 ${DATA}/postmaster.pid`);
  };
  await cluster.sh(one, "systole maintenance on --yes --wait");
  const strays = new Map([[one, await restartByHand(one)]]);
  await eventually(
    () => cluster.sh(two, `${BINARIES}/pg_controldata ${DATA} | grep 'max_connections.* 50$'`),
    "the new value",
  );
  strays.set(two, await restartByHand(two));
  await cluster.sh(one, "systole maintenance off --yes --wait");
  await promotedOn(cluster, one, 2);
  for (const [node, pid] of strays) assert.equal(await cluster.sh(node, `head -1 ${DATA}/postmaster.pid`), pid);
  for (const node of cluster.nodes) await hasRows(node);
  for (const node of cluster.nodes) await eventually(async () => (await connections(node)) === "50", "the lower limit");
});
