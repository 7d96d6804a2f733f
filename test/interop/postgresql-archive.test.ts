// Tests PostgreSQL with the settings of a real installation: a WAL archive, a replication role, and defaults that would
// mislead the agent's own session.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import type { ClusterNode } from "../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  nft: "nftables",
});
const PAGE = "docs/reference/agents/postgresql.md";
const AS_POSTGRES = "runuser -u postgres -- /usr/lib/postgresql/15/bin";
const CUT =
  "nft 'add table ip cut; add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in tcp dport 5432 drop'";

/** The recipe with an archive command that refuses to overwrite. */
function adaptRecipe(script: string, archive: string): string {
  const roles = `CREATE ROLE clerk LOGIN PASSWORD 'my-password'; GRANT ALL ON SCHEMA public TO clerk;
    ALTER ROLE postgres SET synchronous_commit = local; ALTER ROLE postgres SET role = clerk;`;
  const settings = `default_transaction_isolation = serializable\narchive_mode = on
    archive_command = 'test ! -e ${archive}/down && test ! -e ${archive}/%f && cp %p ${archive}/%f'`;
  return script
    .replace("wal_log_hints", `${settings}\n$&`)
    .replace(/^pg_ctlcluster .* stop$/m, `${AS_POSTGRES}/psql -v ON_ERROR_STOP=1 <<'END'\n${roles}\nEND\n$&`);
}

/** Restores the base backup in /srv/backup with the archive, and prints the rows. */
function restoreScript(archive: string): string {
  return `cd /srv/backup; : > postgresql.auto.conf; echo 'local all all trust' > pg_hba.conf; touch recovery.signal
    printf '%s\\n' "restore_command = 'cp ${archive}/%f %p'" port=5433 hot_standby=off fsync=off > postgresql.conf
    ${AS_POSTGRES}/pg_ctl -s -D . -l log start; trap '${AS_POSTGRES}/pg_ctl -s -D . -m immediate stop' EXIT
    until ${AS_POSTGRES}/pg_isready -q -p 5433; do test -e postmaster.pid; sleep 0.2; done
    ${AS_POSTGRES}/psql -p 5433 -XAtc 'SELECT array_agg(DISTINCT id) FROM patients'`;
}

test("a restart keeps unlogged tables, and the archive restores every commit after two primaries were lost with a backlog", {
  skip,
}, async (t) => {
  const archive = mkdtempSync(join(tmpdir(), "systole-archive-"));
  t.after(() => rmSync(archive, { recursive: true, force: true }));
  chmodSync(archive, 0o777);
  const cluster = await recipeCluster(t);
  const [one, two, three] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const clerk = "/usr/lib/postgresql/15/bin/psql -XAtq 'host=192.0.2.10 user=clerk dbname=postgres connect_timeout=9'";
  const sql = (text: string) =>
    eventually(() => cluster.sh("client", `PGPASSWORD=my-password ${clerk} -c "${text}"`), text);
  const admin = (node: ClusterNode, text: string) =>
    cluster.sh(
      node,
      `PGOPTIONS='-c role=none -c default_transaction_isolation=repeatable\\ read' ${AS_POSTGRES}/psql -XAtqc "${text}"`,
    );
  const powerOn = async (node: ClusterNode) => {
    // No reboot has emptied /run, and the dead server may still be a zombie.
    await cluster.sh(node, "rm -f /run/postgresql/.s.* /var/lib/postgresql/15/main/postmaster.pid");
    await cluster.sh(node, "ip address flush dev eth0 to 192.0.2.10/32; nft flush ruleset");
    cluster.start(node);
  };
  await followRecipe(cluster, PAGE, (script) => adaptRecipe(script, archive));
  await promotedOn(cluster, two, 3);

  await sql("CREATE TABLE patients AS SELECT 1 AS id; CREATE UNLOGGED TABLE visitors AS SELECT 1 AS id");
  await cluster.sh(one, "systole resource stop db-clone --yes --wait; systole resource start db-clone --wait");
  assert.equal(await sql("SELECT count(*) FROM visitors"), "1");
  await promotedOn(cluster, two, 3);
  await eventually(
    async () => /\bsynchronous/.test(await cluster.sh(one, "systole status")),
    "synchronous replication",
  );

  await cluster.sh(three, "mkdir -m 700 /srv/backup; chown postgres /srv/backup");
  await cluster.sh(three, `${AS_POSTGRES}/pg_basebackup -h 192.0.2.1 -U replicator -D /srv/backup -c fast -N`);
  const retains = "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'systole__archive'";
  for (const node of [two, three]) await eventually(async () => (await admin(node, retains)) === "1", "the slot");
  // While this file exists, the archive command fails, and WAL piles up.
  writeFileSync(join(archive, "down"), "");
  for (const id of [2, 3]) {
    await sql(`INSERT INTO patients VALUES (${id})`);
    await admin(one, "SELECT pg_switch_wal(); CHECKPOINT");
  }
  // Without the slot, this would remove the backlog.
  for (const node of [two, three]) await admin(node, "CHECKPOINT");

  // No other node learns of the second timeline.
  for (const node of [two, three]) await cluster.sh(node, CUT);
  await cluster.powerOff(one);
  const second = cluster.node(await cluster.runs(two, "db-ip", (on) => on !== "n1"));
  const other = second === two ? three : two;
  await cluster.powerOff(second);
  await cluster.sh(other, "nft flush ruleset");
  await powerOn(one);
  await sql("INSERT INTO patients VALUES (4)");
  await powerOn(second);
  const third = await promotedOn(cluster, one, 3);
  assert.match(cluster.log(second, 10_000), /pg_rewind\)/);

  rmSync(join(archive, "down"));
  const last = await admin(third, "SELECT pg_walfile_name(pg_switch_wal())");
  const isDrained = `SELECT pg_walfile_name(restart_lsn + 1) > '${last}' FROM pg_replication_slots WHERE slot_name = 'systole__archive'`;
  await eventually(async () => (await admin(third, isDrained)) === "t", "the end of the backlog", {
    state: () => readdirSync(archive),
  });
  assert.equal(await cluster.sh(three, restoreScript(archive)), "{1,2,3,4}");
});
