// Three nodes with real PostgreSQL servers. One has a database, and the others copy it. When the primary's node loses power, a standby with all data is
// promoted; the old primary comes back, loses what only it had, and follows.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { configuration, Field, type FieldNode } from "../process/field.ts";
import { networksMissing } from "../process/networks.ts";
import { answers, clientOn, promotable, promotedOn } from "./replicated.ts";

const BINARIES = "/usr/lib/postgresql/15/bin";

function asPostgres(...words: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync(
    "setpriv",
    ["--reuid=postgres", "--regid=postgres", "--init-groups", ...words],
    {
      encoding: "utf8",
      cwd: "/",
    },
  );
  assert.equal(status, 0, `${words.join(" ")}: ${stdout}${stderr}`);
}

/** Folders and files of one node, as Debian lays them out: the configuration is not with the data. */
function prepare(folder: string, { name }: FieldNode): Readonly<Record<string, string>> {
  const own = join(folder, name);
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

const missing = existsSync(BINARIES) ? undefined : `missing: ${BINARIES} (Debian: postgresql)`;

test("PostgreSQL fails over with its data, and the old primary is rewound", {
  skip: networksMissing() ?? missing ?? false,
}, async (t) => {
  const field = await Field.create(t, { networks: true, losesNodes: true });
  const folder = mkdtempSync(join(tmpdir(), "systole-postgresql-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  chmodSync(folder, 0o755);
  const own = Object.fromEntries(field.nodes.map((node) => [node.name, prepare(folder, node)]));
  const [one, two, three] = field.nodes;
  assert.ok(one && two && three);
  asPostgres(`${BINARIES}/initdb`, "--no-sync", "-A", "trust", "-D", own["n1"]?.["dataDirectory"] ?? "");
  for (const node of field.nodes) field.start(node);
  await field.together(one, two, three);
  const addresses = field.nodes.map(({ id, name }) => `${name}=10.99.1.${id}`).join(" ");
  await field.give(two, configuration(field, { resources: promotable("postgresql", { addresses }, own) }));

  const sql = (node: FieldNode, text: string) =>
    clientOn(field, node, `${BINARIES}/psql`, "-XAtq", "-h", `10.99.1.${node.id}`, "-U", "postgres", "-c", text);
  const count = "SELECT count(*) FROM patients";
  assert.equal((await promotedOn(field, two, 3)).name, "n1", "the only one with a database");
  assert.equal(sql(one, "CREATE TABLE patients AS SELECT generate_series(1, 1000) AS id"), "");
  for (const node of field.nodes) await answers(`the rows on ${node.name}`, () => sql(node, count), "1000");

  await field.powerOff(one);
  const second = await promotedOn(field, two, 2, (on) => on !== "n1");
  assert.equal(sql(second, "INSERT INTO patients VALUES (1001)"), "");
  assert.equal(sql(second, count), "1001");
  const other = second === two ? three : two;
  await answers(`the rows on ${other.name}`, () => sql(other, count), "1001");

  // What the old primary wrote for itself alone, after the others had lost it.
  const { dataDirectory = "", configuration: file = "" } = own["n1"] ?? {};
  // The killed server's process may still wait for its parent to notice.
  rmSync(join(dataDirectory, "postmaster.pid"), { force: true });
  const alone = [`${BINARIES}/postgres`, "--single", "-D", dataDirectory, "-c", `config_file=${file}`, "postgres"];
  asPostgres("sh", "-c", `echo "INSERT INTO patients SELECT generate_series(5001, 9000)" | ${alone.join(" ")}`);
  field.start(one);
  await field.together(one, two, three);
  await promotedOn(field, two, 3);
  await answers("the rows on the old primary", () => sql(one, count), "1001");
  const repairs = field.log(one, 10_000).match(/Copying all data|rewound to the history of the primary/g);
  assert.deepEqual(repairs, ["rewound to the history of the primary"]);

  assert.equal((await field.systole(two, "standby", second.name)).code, 0);
  const third = await promotedOn(field, two, 2, (on) => on !== second.name);
  assert.equal(sql(third, count), "1001");
});
