// Tests which files a node keeps through a rewind or a copy: real files and tools, around a scripted server.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { AgentError, type RunOptions } from "systole/sdk";
import { advanceTransfer, beginRewind, REPLACE } from "../../plugins/agents/postgresql/copy.ts";
import { FIXED_DEFAULTS, permissions } from "../../plugins/agents/postgresql/parameters.ts";
import { restoreLocalFiles, saveLocalFiles } from "../../plugins/agents/postgresql/site/local-files.ts";
import { grantedSystemCalls } from "../../runtime/plugin-host/capabilities/files/system-calls.ts";
import { createGrants } from "../../runtime/plugin-host/capabilities/grants.ts";
import { instance } from "../conformance/postgresql/instance.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("root");
const NOBODY = { uid: 65_534, gid: 65_534, encoding: "utf8" } as const;

/**
 * An instance of the agent on a real directory. `database` is the id of the primary's database; the node's own is "7".
 * `fill(directory, text, files)` writes the text into each file, so its content tells whether a file came from the
 * "node" or from the "primary".
 */
function onDisk(t: TestContext, database = "7") {
  const root = mkdtempSync(join(tmpdir(), "systole-postgresql-"));
  t.after(() => rmSync(root, { recursive: true }));
  chownSync(root, NOBODY.uid, NOBODY.gid);
  const sh = (script: string) => execFileSync("sh", ["-ec", script], { ...NOBODY, cwd: root }).trim();
  const fill = (directory: string, text: string, files: string) =>
    sh(`for f in ${files}; do mkdir -p $(dirname ${directory}/$f); echo ${text} > ${directory}/$f; done`);

  const { world, answers, context } = instance({ database }, { dataDirectory: `${root}/data`, user: "nobody" });
  answers.set("psql", { stdout: "t" });
  const fake = context();
  const run = async (program: string, args: readonly string[] = [], options: RunOptions = {}) => {
    if (program.startsWith("/bin/")) return await fake.run(program, args, options);
    const { status, stdout, stderr } = spawnSync(program, args, { ...NOBODY, cwd: root });
    if (status !== 0 && !options.allowFailure) throw new AgentError("generic", stderr);
    return { code: status ?? 1, stdout, stderr };
  };
  const grants = createGrants("agents/postgresql", "db", permissions, fake.params, () => undefined);
  const fs = { ...fake.fs, ...grantedSystemCalls(grants, fake.signal) };
  return { root, world, sh, fill, ctx: { ...fake, fs, run, params: { ...FIXED_DEFAULTS, ...fake.params } } };
}

test("a rewind keeps the node's files, and sets aside those that it does not carry over", { skip }, async (t) => {
  const { sh, fill, ctx } = onDisk(t);
  const local = "postgresql.conf server.pass bin/archive";
  const others = "log/today pg_extension/state dump secret";
  const database = "base/1 backup_label pg_tde/keys space/table later/table wal/segment";
  fill("data", "node", `${local} ${others} ${database}`);
  sh("mkdir data/pg_tblspc; ln -s $PWD/data/space data/pg_tblspc/1; ln -s wal data/pg_wal");
  sh("chmod 0 data/secret; chmod 500 data/bin; head -c 33M /dev/urandom >> data/dump");

  await beginRewind(ctx, "node2");
  // As pg_rewind would.
  fill("data", "primary", `${local} ${others} ${database}`);
  sh("ln -s $PWD/data/later data/pg_tblspc/2; chmod 750 data");
  await ctx.daemon.stop();
  await advanceTransfer(ctx, "rewinding");

  assert.equal(sh(`cd data; sort -u ${local}`), "node");
  assert.equal(sh("find data -prune -printf %m"), "750");
  assert.equal(sh(`cd data; sort -u ${others} ${database}`), "primary");
  assert.equal(sh(`cd data.kept-*; chmod 600 secret; head -qn1 ${others} | uniq`), "node");
});

test("files that no rename can set aside are copied, also through a link to the data", { skip }, async (t) => {
  const { sh, fill, ctx } = onDisk(t);
  fill("real", "node", "postgresql.conf pg_extension/state");
  sh("ln -s real data; chmod 500 real/pg_extension");
  const move = () => Promise.reject(new AgentError("generic", "Another subvolume.", { systemCode: "EXDEV" }));

  await beginRewind({ ...ctx, fs: { ...ctx.fs, move } }, "node2");
  assert.equal(sh("ls real; cat real.kept-*/pg_extension/state"), "postgresql.conf\nnode");
});

test("a rewind waits if it would destroy a file that cannot be set aside", { skip }, async (t) => {
  const { world, sh, fill, ctx } = onDisk(t);
  fill("data", "node", "pg_extension/state");
  sh("chmod 500 .");
  await assert.rejects(beginRewind(ctx, "node2"), /pg_extension/);
  assert.equal(world.daemon(), undefined);
});

test("data with a directory of root is copied instead of rewound", { skip }, async (t) => {
  const { root, world, fill, ctx } = onDisk(t);
  fill("data", "node", "tls/key");
  chownSync(`${root}/data/tls`, 0, NOBODY.gid);
  await beginRewind(ctx, "node2");
  assert.deepEqual([world.daemon()?.program, await ctx.state.get(REPLACE)], ["sleep", "yes"]);
});

test("the copy over another database has the primary's settings and the node's certificates", { skip }, async (t) => {
  const { root, sh, fill, ctx } = onDisk(t, "8");
  const settings = "postgresql.conf postgresql.auto.conf pg_hba.conf";
  fill("data", "node", `${settings} pg_ident.conf server.key tls/key`);
  sh("echo ssl = on >> data/postgresql.conf");
  fill("data.systole-copy", "primary", `${settings} server.key tls/key`);

  await saveLocalFiles(ctx);
  await restoreLocalFiles(ctx, `${root}/data.systole-copy`);
  assert.equal(sh(`cd data.systole-copy; sort -u ${settings}`), "primary");
  assert.equal(sh("cd data.systole-copy; sort -u pg_ident.conf server.key tls/key"), "node");
});
