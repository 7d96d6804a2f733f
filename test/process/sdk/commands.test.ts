// zx, node:child_process and node:fs in the real sandbox, with real programs and files.
//
// The scenarios are in the plugins in commands/. `run`, `shell` and `files` each run one of them by name, as a monitor.
// The result is "running" if the scenario has returned, and otherwise the code of its error.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { sourceOfPlugin } from "../../../runtime/authoring/plugin-file.ts";
import { ROOT, readPage } from "../../docs/pages.ts";
import { eventually } from "../../eventually.ts";
import { PASSING as FILE_SCENARIOS } from "./commands/files-plugin.ts";
import { DENIED, PASSING } from "./commands/run-plugin.ts";
import { openSandboxed, scratchDirectory } from "./commands/sandboxed.ts";

const pluginFile = (name: string): string => join(import.meta.dirname, "commands", `${name}-plugin.ts`);
const run = await openSandboxed(pluginFile("run"));
const shell = await openSandboxed(pluginFile("shell"));
const files = await openSandboxed(pluginFile("files"));
const scratch = scratchDirectory();

function assertPassed({ result, reason }: { readonly result: string; readonly reason: string }): void {
  assert.equal(result, "running", reason);
}

for (const name of Object.keys(PASSING)) test(name, async () => assertPassed(await run(name)));

for (const name of Object.keys(DENIED))
  test(`a command that is denied ${name} fails the call, and nothing starts`, async () => {
    const { result, reason, started } = await run(name);
    assert.deepEqual({ result, started }, { result: "privileges", started: [] }, reason);
  });

test("shell syntax is denied with the line to add, and works with it", async () => {
  const { result, reason } = await run("script");
  assert.equal(result, "privileges");
  assert.match(reason, /">".*shell: true/s);
  assertPassed(await shell("any"));
});

test("an uncaught failure has a code, and a reason of one line", async () => {
  const failed = await run("failed");
  assert.deepEqual([failed.result, failed.started], ["generic", ["sh"]]);
  assert.match(failed.reason, /^[^\n]*sh .*3: one two/);
  assert.equal((await run("missing")).result, "not-installed");
});

test("settings do not reach the next call", async () => {
  const changed = await run("change settings");
  assertPassed(changed);
  assert.deepEqual(changed.logged.slice(-3), ["$ echo verbose", "verbose", "said verbose"]);
  assertPassed(await run("see default settings"));
});

test("a program ends with its call", async () => {
  const [, pid] = /pid (\d+)/.exec((await run("leave a program running")).reason) ?? [];
  assert.ok(pid);
  await eventually(() => !existsSync(`/proc/${pid}`), "the end of the program");
});

function prepareFiles(directory: string): void {
  for (const name of ["open", "closed", "partly"]) mkdirSync(join(directory, name));
  writeFileSync(join(directory, "partly/hidden.txt"), "");
  writeFileSync(join(directory, "closed/secret"), "secret");
  symlinkSync("../closed", join(directory, "open/link"));
}

for (const name of Object.keys(FILE_SCENARIOS))
  test(name, async () => {
    const outcome = await files(name, prepareFiles);
    assertPassed(outcome);
    assert.deepEqual(readdirSync(join(outcome.directory, "closed")), ["secret"]);
    assert.equal(readFileSync(join(outcome.directory, "closed/secret"), "utf8"), "secret");
  });

test("an uncaught file denial fails the call with the line to add", async () => {
  const { result, reason } = await files("uncaught", prepareFiles);
  assert.equal(result, "privileges");
  assert.match(reason, /read.*closed\/secret/s);
});

test("a call waits for the writes of its streams, and fails with them", async () => {
  const outcome = await files("unawaited", prepareFiles);
  assertPassed(outcome);
  assert.equal(readFileSync(join(outcome.directory, "open/a"), "utf8"), "one two");
  assert.equal((await files("unawaited and denied", prepareFiles)).result, "privileges");
});

test("each way to overwrite a file keeps its owner, group and mode", async () => {
  const names = ["written", "copied", "streamed", "piped", "linked"];
  const { uid, gid } = process.getuid?.() === 0 ? { uid: 1234, gid: 5678 } : statSync(scratch);
  const outcome = await files("overwrite", (directory) => {
    prepareFiles(directory);
    symlinkSync("linked", join(directory, "open/alias"));
    for (const file of names.map((name) => join(directory, "open", name))) {
      writeFileSync(file, "old and longer");
      chownSync(file, uid, gid);
      chmodSync(file, 0o660);
    }
  });
  assertPassed(outcome);
  for (const file of names.map((name) => join(outcome.directory, "open", name))) {
    const status = statSync(file);
    assert.deepEqual(
      [readFileSync(file, "utf8"), status.uid, status.gid, status.mode & 0o7777],
      ["new", uid, gid, 0o660],
      file,
    );
  }
});

test("a plugin bundles only the parts of zx that it uses", async () => {
  const bundleOf = async (name: string, source: string): Promise<string> => {
    writeFileSync(join(scratch, name), source);
    return (await sourceOfPlugin("resource-agent", join(scratch, name))).source.text;
  };
  const small = await bundleOf(
    "small.ts",
    'import { $, retry, sleep } from "npm:zx@8"; export default { $, retry, sleep };',
  );
  const large = await bundleOf("large.ts", 'import { glob } from "zx"; export default { glob };');
  const none = await bundleOf("none.ts", "export default { fetch };");
  assert.deepEqual(
    // Whether each bundle has zx's `$`, and whether it has `glob`.
    [none, small, large].map((text) => [text.includes("ProcessPromise"), text.includes("globbyStream")]),
    [
      [false, false],
      [true, false],
      [true, true],
    ],
  );
});

/**
 * The test that an author would put beside the agent. Like the real zpool, it refuses to import or export a pool twice.
 */
const ZPOOL_TEST = `
import { createFakeWorld, testResourceAgent } from "systole/sdk/testing";
import agent from "./zpool.ts";

function world() {
  const imported = new Set(["rpool"]);
  const zpool = ([verb, pool]) => {
    if (verb === "list") return { stdout: [...imported].map((name) => name + "\\n").join("") };
    if (verb === "export") return imported.delete(pool) ? {} : { code: 1, stderr: "cannot open: no such pool" };
    if (imported.has(pool)) return { code: 1, stderr: "cannot import: a pool with that name already exists" };
    imported.add(pool);
    return {};
  };
  return {
    world: createFakeWorld({ commands: { zpool } }),
    state: () => (imported.has("tank") ? "running" : "stopped"),
    kill: () => imported.delete("tank"),
    hang: () => {},
  };
}

testResourceAgent(agent, { parameters: { pool: "tank" }, world });
`;

/** A fake `zpool` command, which keeps the imported pool in a file beside itself. */
const ZPOOL = `#!/bin/sh
case $1 in
  list) echo tank2; cat "$0.pools" 2>/dev/null || true ;;
  import) echo "$2" > "$0.pools" ;;
  export) rm "$0.pools" ;;
esac
`;

function withZpoolAgent(...words: readonly string[]): string {
  const block = readPage("docs/plugins/write-a-plugin.md").blocks.find(({ note }) => note?.value.endsWith("/zpool.ts"));
  writeFileSync(join(scratch, "zpool.ts"), block?.text ?? "");

  const options = { cwd: scratch, env: { ...process.env, PATH: `${scratch}:${process.env["PATH"]}` } };
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, "dist/systole.mjs"), ...words], options);
  assert.equal(status, 0, `${stdout}${stderr}`);
  return `${stdout}${stderr}`;
}

test("the zpool agent of the guide manages a pool", () => {
  writeFileSync(join(scratch, "zpool"), ZPOOL, { mode: 0o755 });
  for (const verb of ["start", "stop"]) {
    withZpoolAgent("agent", "run", verb, "zpool.ts", "--state", "state", "--params", "pool=tank");
    assert.equal(existsSync(join(scratch, "zpool.pools")), verb === "start");
  }
});

test("the zpool agent of the guide fails no rule of the kit, without advice", () => {
  writeFileSync(join(scratch, "zpool.test.ts"), ZPOOL_TEST);
  assert.match(
    withZpoolAgent("conform", "zpool.ts"),
    /^(?![\s\S]*(Advice:|Return `|Let the world))[\s\S]*resource agent zpool: \d+ passed, 0 failed, \d+ not checked\.\n$/,
  );
});
