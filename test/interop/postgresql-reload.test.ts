// Tests `systole resource reload` with real PostgreSQL servers.

import assert from "node:assert/strict";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { replicating, skip, untilSynchronous } from "./postgresql-cluster.ts";

const UNCHANGED = `SELECT pg_postmaster_start_time(), CASE WHEN pg_is_in_recovery() THEN current_setting('primary_conninfo') END,
  current_setting('synchronous_standby_names')`;

test("a reload applies valid files, names what needs a restart, and refuses invalid ones", { skip }, async (t) => {
  const { cluster, one, own, sql } = await replicating(t);
  await untilSynchronous(cluster, one);
  const files = Object.values(own).map(({ configuration = "" }) => configuration);
  const onAll = (query: string) => cluster.nodes.map((node) => sql(node, query));
  const reload = () => cluster.attempt(one, "systole resource reload db");
  const before = onAll(UNCHANGED);

  for (const file of files)
    appendFileSync(file, "work_mem = 7MB\nshared_buffers = 32MB\nprimary_conninfo = 'port=1'\n");
  const done = await reload();
  assert.equal(done.code, 0, done.err);
  assert.match(done.out, /restart: shared_buffers\./);
  assert.deepEqual(onAll("SHOW work_mem"), ["7MB", "7MB", "7MB"]);

  const refuses = async (paths: readonly string[], line: string, message: RegExp) => {
    const texts = paths.map((path) => readFileSync(path, "utf8"));
    for (const path of paths) appendFileSync(path, line);
    const { code, err } = await reload();
    assert.equal(code, 1);
    assert.match(err, message);
    for (const [index, path] of paths.entries()) writeFileSync(path, texts[index] ?? "");
  };
  for (const file of files) appendFileSync(file, "work_mem = 9MB\n");
  await refuses(files, "temp_buffers = plenty\n", /invalid value for parameter "temp_buffers"/);
  const rules = files.map((file) => join(dirname(file), "hba.conf"));
  await refuses(rules, "nonsense all all trust\n", /line 4: invalid connection type/);
  assert.deepEqual(onAll("SHOW work_mem"), ["7MB", "7MB", "7MB"]);

  assert.equal((await reload()).code, 0);
  assert.deepEqual([onAll("SHOW work_mem"), onAll(UNCHANGED)], [["9MB", "9MB", "9MB"], before]);
});
