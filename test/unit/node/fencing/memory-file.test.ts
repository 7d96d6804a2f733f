// A node keeps its fencing state in two copies: in the state directory, and in storage that a reboot clears
// (`BootMemory`). Tests that the state lasts for one boot, also if one copy fails. "first" and "second" are boot ids,
// and `save` returns undefined on success.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { FencingMemoryFile } from "../../../../runtime/node/fencing/memory-file.ts";
import { BootMemory } from "../../../../runtime/plugin-host/mod.ts";
import { NO_MEMORY } from "../../../../runtime/services/fencer/memory.ts";

const CUT_OFF = { ...NO_MEMORY, cutOff: "it was cut off" };
const UNWRITABLE = { read: () => undefined, write: () => false };

function directories(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "fencing-memory-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const state = join(directory, "state");
  mkdirSync(state);
  return { state, bootMemory: new BootMemory(join(directory, "run")) };
}

test("the next process finds it, but not after a reboot", (t) => {
  const { state } = directories(t);
  assert.equal(new FencingMemoryFile(state, UNWRITABLE, "first").save(CUT_OFF), undefined);
  assert.deepEqual(new FencingMemoryFile(state, UNWRITABLE, "first").saved, CUT_OFF);
  assert.equal(new FencingMemoryFile(state, UNWRITABLE, "second").saved, undefined);
});

test("it outlasts the state directory, and a failure of both copies is reported", (t) => {
  const { state, bootMemory } = directories(t);
  rmSync(state, { recursive: true });
  assert.equal(new FencingMemoryFile(state, bootMemory).save(CUT_OFF), undefined);
  assert.deepEqual(new FencingMemoryFile(state, bootMemory).saved, CUT_OFF);
  assert.notEqual(new FencingMemoryFile(state, UNWRITABLE).save(CUT_OFF), undefined);
});

test("the later copy counts", (t) => {
  const { state, bootMemory } = directories(t);
  new FencingMemoryFile(state, bootMemory).save(NO_MEMORY);
  new FencingMemoryFile(state, UNWRITABLE).save(CUT_OFF);
  assert.deepEqual(new FencingMemoryFile(state, bootMemory).saved, CUT_OFF);
});
