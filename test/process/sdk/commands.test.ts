// zx, node:child_process and node:fs in the real sandbox, with real programs and files.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { sourceOfPlugin } from "../../../runtime/cli/commands/plugin-file.ts";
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

test("a denied file that nobody catches fails the call with the line to add", async () => {
  const { result, reason } = await files("uncaught", prepareFiles);
  assert.equal(result, "privileges");
  assert.match(reason, /read.*closed\/secret/s);
});

test("a plugin has only as much of zx as it uses", async () => {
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
    [none, small, large].map((text) => [text.includes("ProcessPromise"), text.includes("globbyStream")]),
    [
      [false, false],
      [true, false],
      [true, true],
    ],
  );
});

/** Keeps the imported pools in a file beside itself. */
const ZPOOL = `#!/bin/sh
case $1 in
  list) echo tank2; cat "$0.pools" 2>/dev/null || true ;;
  import) echo "$2" > "$0.pools" ;;
  export) rm "$0.pools" ;;
esac
`;

test("the agent of docs/zx.md manages a pool", () => {
  const file = join(scratch, "zpool.ts");
  writeFileSync(file, readPage("docs/zx.md").blocks[0]?.text ?? "");
  writeFileSync(join(scratch, "zpool"), ZPOOL, { mode: 0o755 });
  const env = { ...process.env, PATH: `${scratch}:${process.env["PATH"]}` };
  for (const verb of ["start", "stop"]) {
    const words = ["agent", "run", verb, file, "--state", join(scratch, "state"), "--params", "pool=tank"];
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, "dist/systole.mjs"), ...words], { env });
    assert.equal(status, 0, `${stdout}${stderr}`);
    assert.equal(existsSync(join(scratch, "zpool.pools")), verb === "start");
  }
});
