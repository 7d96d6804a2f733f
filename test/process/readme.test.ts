// The example of README.md, with the command that the page shows.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT, readPage } from "../docs/pages.ts";

const { blocks } = readPage("README.md");

/** Writes the page's files to a directory inside the project, where "systole/sdk" resolves as it does for a reader. */
function writeExample(t: TestContext, edit = (text: string) => text): string {
  const directory = mkdtempSync(join(ROOT, "dist.readme."));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const { note, text } of blocks)
    if (note?.word === "file") writeFileSync(join(directory, note.value), edit(text));
  return directory;
}

function run(directory: string, command: string): { readonly status: number | null; readonly output: string } {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync("sh", ["-c", command], { cwd: directory, env, encoding: "utf8" });
  return { status, output: stdout + stderr };
}

const TYPE_CHECK = `"${ROOT}node_modules/.bin/tsc" --ignoreConfig --singleThreaded --noEmit --strict --skipLibCheck --module nodenext --allowImportingTsExtensions --types node *.ts`;

test("the agent of the README passes its cluster test", (t) => {
  const command = blocks.find(({ text }) => text.endsWith("--test worker.test.ts"))?.text;
  assert.ok(command);
  const { status, output } = run(writeExample(t), command);
  assert.equal(status, 0, output);
  assert.match(output, /pass 1$/m);
});

test("it compiles, but not with a misspelled parameter", (t) => {
  assert.deepEqual(run(writeExample(t), TYPE_CHECK), { status: 0, output: "" });
  const misspelled = writeExample(t, (text) => text.replace("{queue}", "{qeue}"));
  assert.match(run(misspelled, TYPE_CHECK).output, /a parameter for \{qeue\}/);
});
