// Tests the lock files that a killed PostgreSQL leaves: a reused pid prevents no start, and a live server does.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", { pg_ctlcluster: "postgresql" });
const DATA = "/var/lib/postgresql/15/main";
const DATA_LOCK = `${DATA}/postmaster.pid`;
const SOCKET_LOCK = "/run/postgresql/.s.PGSQL.5432.lock";
const AS_POSTGRES = "setpriv --reuid postgres --regid postgres --init-groups";
const SINGLE_USER = `/usr/lib/postgresql/15/bin/postgres --single -D ${DATA} -c config_file=/etc/postgresql/15/main/postgresql.conf postgres`;
/**
 * A process of the user postgres whose working directory cannot be read in /proc: like the node's file helper, it has
 * changed its user without an exec.
 */
const HIDDEN = `${process.execPath} -e 'process.setgid("postgres"); process.setuid("postgres"); setTimeout(() => {}, 6e5)'`;

test("a lock file prevents a start only while a server uses the data", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, { quorum: { twoNode: true } });
  const [one, two] = [cluster.node("n1"), cluster.node("n2")];
  const sh = (script: string) => cluster.sh(two, script);
  const background = (command: string) => sh(`${command} >/dev/null 2>&1 & echo $!`);
  const lock = (file: string, pid: string) =>
    sh(`printf '%s\\n' ${pid} ${DATA} 1 5432 | ${AS_POSTGRES} tee ${file} >/dev/null`);
  const standby = () => sh("systole standby n2 --wait --force");
  const online = () => cluster.attempt(two, "systole online n2 --wait");
  const startsDespite = async (pid: string, ...files: readonly string[]) => {
    await standby();
    for (const file of files) await lock(file, pid);
    const { code, err } = await online();
    assert.equal(code, 0, err);
    await promotedOn(cluster, one, 2);
  };
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await promotedOn(cluster, one, 2);

  const hidden = await background(HIDDEN);
  await eventually(async () => (await sh(`ps -o user= -p ${hidden}`)) === "postgres", "the change of user");
  const thread = await sh(`ls /proc/${hidden}/task | grep -vx ${hidden} | head -1`);
  await startsDespite(thread, DATA_LOCK, SOCKET_LOCK);
  await startsDespite(thread, SOCKET_LOCK);
  // A negative pid denotes a server in single-user mode.
  await startsDespite(`-${thread}`, DATA_LOCK);

  // Such as an administrator's shell. It is no stray server, so it gets no signal.
  const visitor = await background(`cd ${DATA}; ${AS_POSTGRES} sleep 600`);
  await startsDespite(visitor, DATA_LOCK);
  await sh(`kill ${hidden} ${visitor}`);

  await standby();
  await sh(`mv ${DATA}/standby.signal /run/; mkfifo /run/input`);
  const single = await background(`${AS_POSTGRES} ${SINGLE_USER} <>/run/input`);
  await eventually(async () => (await sh(`head -1 ${DATA_LOCK}`)) === `-${single}`, "the single-user server");
  assert.match((await online()).err, /lock file "postmaster.pid" already exists/);
  assert.equal(await sh(`head -1 ${DATA_LOCK}`), `-${single}`);

  // With a stale pid in the file, the shared memory still shows that the data is in use.
  await standby();
  const other = await background(`${AS_POSTGRES} sleep 600`);
  await sh(`${AS_POSTGRES} sed -i '1s/.*/-${other}/' ${DATA_LOCK}; systole resource cleanup db`);
  assert.match((await online()).err, /pre-existing shared memory block/);
  await sh(`kill -KILL ${single} ${other}`);
});
