// Three nodes with real PostgreSQL servers and default parameters.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, PROGRAM } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { clientOn, pollUntil, promotable, promotedOn } from "./replicated.ts";

export const BINARIES = "/usr/lib/postgresql/15/bin";

export function asPostgres(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync(
    "setpriv",
    ["--reuid=postgres", "--regid=postgres", "--init-groups", ...args],
    {
      encoding: "utf8",
      cwd: "/",
    },
  );
  assert.equal(status, 0, `${args.join(" ")}: ${stdout}${stderr}`);
}

/** Creates a node's directories and files in Debian's layout, with the configuration apart from the data. */
export function prepare(directory: string, { name }: ClusterNode): Readonly<Record<string, string>> {
  const own = join(directory, name);
  mkdirSync(own);
  chmodSync(own, 0o777);
  writeFileSync(
    join(own, "hba.conf"),
    "local all all trust\nhost all all 10.99.1.0/24 trust\nhost replication all 10.99.1.0/24 trust\n",
  );
  writeFileSync(
    join(own, "postgresql.conf"),
    `listen_addresses = '*'\nunix_socket_directories = '${own}'\nhba_file = '${own}/hba.conf'
wal_log_hints = on\nshared_buffers = 16MB\nfsync = off\nwal_keep_size = 64MB\n`,
  );
  return { dataDirectory: join(own, "data"), configuration: join(own, "postgresql.conf"), socket: own };
}

export const skip = requires("namespaces", { [BINARIES]: "postgresql" });
export const count = "SELECT count(*) FROM patients";

/**
 * Starts three nodes; n1 is the primary, and all have 1,000 rows. `program` selects their build, whose path is returned
 * as `first`. `own` has each node's parameters.
 */
export async function replicating(t: TestContext, program = () => PROGRAM, params = {}) {
  const cluster = await Cluster.create(t, { networks: true });
  const directory = mkdtempSync(join(tmpdir(), "systole-postgresql-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  chmodSync(directory, 0o755);
  const own = Object.fromEntries(cluster.nodes.map((node) => [node.name, prepare(directory, node)]));
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  asPostgres(`${BINARIES}/initdb`, "--no-sync", "-A", "trust", "-D", own["n1"]?.["dataDirectory"] ?? "");
  const first = program();
  for (const node of cluster.nodes) cluster.start(node, {}, first);
  await cluster.together(one, two, three);
  const addresses = cluster.nodes.map(({ id, name }) => `${name}=10.99.1.${id}`).join(" ");
  await cluster.give(
    two,
    configuration(cluster, { resources: promotable("postgresql", { addresses, ...params }, own) }),
  );

  const sql = (node: ClusterNode, text: string) =>
    clientOn(cluster, node, `${BINARIES}/psql`, "-XAtq", "-h", `10.99.1.${node.id}`, "-U", "postgres", "-c", text);
  assert.equal((await promotedOn(cluster, two, 3)).name, "n1", "the only one with a database");
  assert.equal(sql(one, "CREATE TABLE patients AS SELECT generate_series(1, 1000) AS id"), "");
  for (const node of cluster.nodes) await pollUntil(`the rows on ${node.name}`, () => sql(node, count), "1000");

  return { cluster, one, two, three, own, sql, first };
}

/** Waits until the cluster's record says that commits wait for a standby. */
export async function untilSynchronous(cluster: Cluster, witness: ClusterNode): Promise<void> {
  const isRecorded = async () => /"acks":1/.test(await cluster.sh(witness, "systole property get systole-record-db"));
  await eventually(isRecorded, "commits wait for a standby");
}
