// Tests a real PostgreSQL whose resource was created without --promotable.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../lab/cluster.ts";
import { asPostgres, BINARIES, prepare, skip } from "./postgresql-cluster.ts";
import { promotedOn } from "./replicated.ts";

test("a database that is not promotable fails, and runs after the command that it names", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1, networks: true });
  const directory = mkdtempSync(join(tmpdir(), "systole-postgresql-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  chmodSync(directory, 0o755);
  const n1 = cluster.node("n1");
  const own = prepare(directory, n1);
  asPostgres(`${BINARIES}/initdb`, "--no-sync", "-A", "trust", "-D", own["dataDirectory"] ?? "");
  await cluster.startAll();

  const params = Object.entries(own).map(([name, value]) => `--param ${name}=${value}`);
  await cluster.sh(n1, "systole property set stonith-enabled false");
  const { code, out, err } = await cluster.attempt(n1, `systole resource create db postgresql ${params.join(" ")}`);
  assert.notEqual(code, 0, out);
  const [, advised = assert.fail(out + err)] = /Run "(systole resource promotable db)"/.exec(out + err) ?? [];

  await cluster.attempt(n1, advised);
  assert.equal((await promotedOn(cluster, n1, 1)).name, "n1");
});
