// A batch index is untrusted input: errors in it are reported, and nothing is written outside the requested directory.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { systole } from "../fake-node.ts";

/** Runs a batch with that index, and returns its error code. */
async function failureOf(index: string | undefined, family?: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "systole-batch-"));
  try {
    if (index !== undefined) writeFileSync(join(directory, "index.json"), index);
    const before = readdirSync(directory);
    const words = ["simulate", "--json", "--batch", directory, "--out-dir", join(directory, "out")];
    const { out } = await systole([...words, ...(family === undefined ? [] : ["--family", family])]);
    assert.deepEqual(readdirSync(directory), before);
    return JSON.parse(out).error.code;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("a missing or invalid index is refused", async () => {
  assert.equal(await failureOf(undefined), "file-unreadable");
  assert.equal(await failureOf('{"f":'), "bad-index");
  assert.equal(await failureOf("[]"), "bad-index");
});

test("names that escape the directory are refused before anything is written", async () => {
  assert.equal(await failureOf('{"f": {"good": {}, "../../up": {}}}'), "bad-index");
  assert.equal(await failureOf('{"../up": {"a": {}}}'), "bad-index");
  assert.equal(await failureOf('{"..": {"a": {}}}'), "bad-index");
  assert.equal(await failureOf('{"f": {"": {}}}'), "bad-index");
});

test("an unknown family is refused", async () => {
  assert.equal(await failureOf('{"f": {}}', "g"), "unknown-family");
});
