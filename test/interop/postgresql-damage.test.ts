// Damages the data directory of a real, running PostgreSQL standby.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chownSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { test } from "node:test";
import type { RunOptions } from "systole/sdk";
import { findDamage } from "../../plugins/agents/shared/postgresql/health/damage.ts";
import { instance } from "../conformance/postgresql/instance.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("root", { pg_ctlcluster: "postgresql" });
const NOBODY = { uid: 65_534, gid: 65_534, encoding: "utf8" } as const;
const BINARIES = "/usr/lib/postgresql/15/bin";
const SHOP = "it's a|shop";
const SCHEMA = `CREATE TABLE lost (id int); CREATE TABLE locked (id int PRIMARY KEY); CREATE UNLOGGED TABLE cache (id serial PRIMARY KEY);
CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY HASH (id); CREATE TABLE emptied AS SELECT 1 id; VACUUM FREEZE emptied;`;
const CHURN = `CREATE TEMP TABLE scratch (id int PRIMARY KEY); CREATE TABLE churn AS SELECT 1 id; CREATE INDEX CONCURRENTLY ON churn (id);
VACUUM churn; DELETE FROM churn; VACUUM churn; TRUNCATE churn; VACUUM FULL churn, pg_class; DROP TABLE churn;
CREATE DATABASE passing STRATEGY file_copy; DROP DATABASE passing;`;
/** Each in a database of its own. 1259 is pg_class, 2610 pg_index, and 2662 an index that a login needs. */
const LOGIN_FILES = { PG_VERSION: "rm", "pg_filenode.map": ": >", 1259: ": >", 2610: ": >", 2662: "rm" };

test("damage on a standby is found, and ordinary work leaves none", { skip }, async (t) => {
  const root = mkdtempSync(`${tmpdir()}/systole-damage-`);
  chownSync(root, NOBODY.uid, NOBODY.gid);
  const env = { PATH: `${BINARIES}:/usr/bin:/bin`, PGHOST: root, PGUSER: "postgres" };
  const sh = (script: string, input = "") => {
    const { status, stdout, stderr } = spawnSync("sh", ["-ec", script], { ...NOBODY, cwd: root, env, input });
    assert.equal(status, 0, stderr);
    return stdout.trim();
  };
  const sql = (text: string, database = "postgres") => sh(`psql -XAtq -v ON_ERROR_STOP=1 -d "${database}"`, text);
  const start = () => sh(`pg_ctl start -D data -l log -o "-F -h '' -k ${root} --autovacuum=off"`);
  t.after(() => {
    sh("pg_ctl stop -D data -m immediate || true");
    rmSync(root, { recursive: true });
  });

  sh("initdb -N -U postgres data");
  start();
  for (const name of [SHOP, ...Object.keys(LOGIN_FILES)]) sql(`CREATE DATABASE "${name}" STRATEGY file_copy`);
  sql(SCHEMA + CHURN, SHOP);
  sh("pg_ctl stop -D data; touch data/standby.signal");
  mkdirSync(`${root}/data/pg_wal/lost+found`, 0o700);
  start();

  const fake = instance().context();
  const ctx = {
    ...fake,
    params: { ...fake.params, dataDirectory: `${root}/data`, binaries: BINARIES, socket: root, port: 5432 },
    fs: { ...fake.fs, readText: (path: string) => readFile(path, "utf8") },
    remainingMs: () => 20_000,
    async run(program: string, args: readonly string[] = [], options: RunOptions = {}) {
      const result = spawnSync(program, args, { ...NOBODY, cwd: root, env: { ...env, ...options.env } });
      if (result.stderr !== "") t.diagnostic(result.stderr);
      return { ...result, code: result.status ?? 1 };
    },
  };
  assert.deepEqual((await findDamage(ctx)).damaged, []);

  const commands = new Map<string, string>();
  for (const [name, command] of Object.entries({ lost: "rm", locked: "chmod 400", locked_pkey: ": >", emptied: ": >" }))
    commands.set(sql(`SELECT pg_relation_filepath('${name}')`, SHOP), command);
  for (const [name, command] of Object.entries(LOGIN_FILES))
    commands.set(`base/${sql(`SELECT oid FROM pg_database WHERE datname = '${name}'`)}/${name}`, command);
  // As after a restart. Without this cache, a login with an empty pg_class crashes the server.
  sh("rm data/base/*/pg_internal.init");
  for (const [path, command] of commands) sh(`${command} data/${path}`);

  const expected = [...commands.keys()].map((path) => `${root}/data/${path}`);
  assert.deepEqual((await findDamage(ctx)).damaged?.sort(), expected.sort());
  assert.doesNotMatch(sh("cat log"), /PANIC/);
});
