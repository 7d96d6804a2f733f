// Tests atomic file writes on a full disk.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { newKey, writeKeyFile } from "../../../runtime/node/config/key.ts";
import { writeFileAtomic } from "../../../runtime/os/atomic-file.ts";

/** Runs `work` with a file size limit, to simulate a full disk. */
function withRoomFor(bytes: number, work: () => void): void {
  const limit = (size: string) => spawnSync("prlimit", [`--pid=${process.pid}`, `--fsize=${size}:`]).status;
  assert.equal(limit(`${bytes}`), 0);
  try {
    work();
  } finally {
    limit("unlimited");
  }
}

test("a full disk leaves the old file intact, and no partial new one", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-replace-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "node.json");
  writeFileSync(file, "old");
  withRoomFor(50, () => {
    assert.throws(() => writeFileAtomic(file, "x".repeat(51), { preserve: true }), /EFBIG/);
    assert.throws(() => writeKeyFile(join(directory, "key"), newKey()), /EFBIG/);
  });
  assert.equal(readFileSync(file, "utf8"), "old");
  assert.deepEqual(readdirSync(directory), ["node.json"]);
});
