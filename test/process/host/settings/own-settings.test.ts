// What a node does when its files are to change, and the disk or another change is in the way.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parseConfig } from "../../../../runtime/host/config.ts";
import { newKey, writeKeyFile } from "../../../../runtime/host/key.ts";
import { KeyFiles } from "../../../../runtime/host/settings/key-files.ts";
import { OwnSettings } from "../../../../runtime/host/settings/own-settings.ts";
import { replaceFile } from "../../../../runtime/host/settings/replace-file.ts";

/** Does something while no file of this process may get longer, as on a disk that gets full. */
function withRoomFor(bytes: number, work: () => void): void {
  const limit = (size: string) => spawnSync("prlimit", [`--pid=${process.pid}`, `--fsize=${size}:`]).status;
  assert.equal(limit(`${bytes}`), 0);
  try {
    work();
  } finally {
    limit("unlimited");
  }
}

test("a full disk leaves the old file whole, and no part of a new one", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "systole-replace-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "node.json");
  writeFileSync(file, "old");
  withRoomFor(50, () => {
    assert.throws(() => replaceFile(file, "x".repeat(51)), /EFBIG/);
    assert.throws(() => writeKeyFile(join(folder, "key"), newKey()), /EFBIG/);
  });
  assert.equal(readFileSync(file, "utf8"), "old");
  assert.deepEqual(readdirSync(folder), ["node.json"]);
});

test("a node takes part in one change at a time", async () => {
  const nodes = `[{ "id": 1, "name": "n1", "links": [{ "address": "192.0.2.1", "port": 7405 }] }]`;
  const text = `{ "cluster": "c", "node": "n1", "nodes": ${nodes}, "keyFile": "key", "stateDirectory": "state" }`;
  const own = new OwnSettings({
    config: parseConfig(text, "/node.json"),
    keys: new KeyFiles("/key"),
    pulse: { takesPeers: true, configure: async () => undefined },
    nodesChanged: () => undefined,
  });
  const turn = (step: "begin" | "end", change: string) => own.take({ what: "turn", step, change });
  assert.equal(await turn("begin", "a"), undefined);
  assert.match((await turn("begin", "b")) ?? "", /another change .* is under way/);
  await turn("end", "b");
  assert.notEqual(await turn("begin", "b"), undefined);
  await turn("end", "a");
  assert.equal(await turn("begin", "b"), undefined);
});
