// Tests the persistent state of an instance: it survives a restart, is bounded, and has one file whatever the
// instance's name. Opening the temporary directory a second time stands for a restart.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readlinkSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { tryOrUndefined } from "../../../../runtime/os/best-effort.ts";
import { openStateStore, ownedState } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { eventually } from "../../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-state-"));
after(() => rmSync(directory, { recursive: true, force: true }));

test("state survives a restart, is separate for each instance, and is removed when empty", () => {
  openStateStore(directory).of("db:0").set("role", "promoted");
  openStateStore(directory).of("../db").set("role", "other");
  const later = openStateStore(directory);
  assert.equal(later.of("db:0").get("role"), "promoted");
  assert.deepEqual(later.instances(), ["../db", "db:0"]);
  assert.deepEqual(readdirSync(directory).sort(), ["..%2Fdb.json", "db%3A0.json"]);
  later.of("db:0").remove("role");
  later.of("db:0").remove("role");
  assert.deepEqual(openStateStore(directory).instances(), ["../db"]);
});

test("a replaced file is freed in the background, because that may wait for the disk", async () => {
  const isHeld = (): boolean =>
    readdirSync("/proc/self/fd").some((descriptor) =>
      tryOrUndefined(() => readlinkSync(`/proc/self/fd/${descriptor}`))?.endsWith("/replaced/db.json (deleted)"),
    );
  const state = openStateStore(join(directory, "replaced")).of("db");
  state.set("role", "promoted");
  state.set("role", "unpromoted");

  assert.ok(isHeld());
  await eventually(() => !isHeld(), "the former file is closed");
});

test("oversized state is refused, and nothing is changed", () => {
  const state = openStateStore(directory).of("big");
  state.set("a", "1");
  assert.throws(() => state.set("b", "x".repeat(70_000)), {
    code: "generic",
    message: /would exceed 65536 bytes; nothing was changed/,
  });
  assert.deepEqual([state.get("a"), state.get("b")], ["1", undefined]);
});

test("an unchanged value is not written, and a lazy one only with another change or a flush", () => {
  const store = openStateStore(directory, { holdsLazyValues: true });
  const state = store.of("quiet");
  const stored = (key: string) => openStateStore(directory).of("quiet").get(key);
  const inode = () => statSync(join(directory, "quiet.json")).ino;
  state.set("role", "primary");
  const first = inode();

  state.set("role", "primary");
  state.setLazily?.("seen", "1");
  assert.deepEqual([inode(), state.get("seen"), stored("seen")], [first, "1", undefined]);

  state.set("seen", "1");
  assert.equal(stored("seen"), "1");
  state.setLazily?.("seen", "2");
  state.remove("role");
  assert.equal(stored("seen"), "2");
  state.setLazily?.("seen", "3");
  store.flush();
  assert.equal(stored("seen"), "3");
  assert.throws(() => state.setLazily?.("seen", "x".repeat(70_000)), { code: "generic" });
});

test("a process that lives for one call writes lazy values at once", () => {
  openStateStore(directory).of("brief").setLazily?.("seen", "1");
  assert.equal(openStateStore(directory).of("brief").get("seen"), "1");
});

test("a damaged file is not read as state", () => {
  writeFileSync(join(directory, "torn.json"), '{"a": "1');
  assert.equal(openStateStore(directory).of("torn").get("a"), undefined);
});

test("the host's own records are overwritten in place, longer or shorter; a plugin's state gets a new file", () => {
  const state = openStateStore(directory).of("web");
  const inode = () => statSync(join(directory, "web.json")).ino;
  state.set("host:daemon", "first");
  const first = inode();
  for (const value of ["ä longer one", "x"]) {
    state.set("host:daemon", value);
    assert.deepEqual([openStateStore(directory).of("web").get("host:daemon"), inode()], [value, first]);
  }
  state.set("role", "promoted");
  assert.notEqual(inode(), first);
  state.remove("role", "host:daemon");
  assert.ok(!openStateStore(directory).instances().includes("web"));
});

test("an instance with the longest id has state, whatever its letters", () => {
  const instance = `${"é".repeat(100)}:9999`;
  openStateStore(directory).of(instance).set("role", "promoted");
  assert.ok(openStateStore(directory).instances().includes(instance));
  assert.equal(openStateStore(directory).of(instance).get("role"), "promoted");
});

test("no file is left when a plugin has removed its last value and the host its own", () => {
  const store = openStateStore(directory);
  const state = ownedState(store.of("gone"), "agents/db");
  store.of("gone").set("host:daemon", "1");
  state.set("role", "primary");

  state.remove("role");
  assert.ok(store.instances().includes("gone"));
  store.of("gone").remove("host:daemon");
  assert.ok(!store.instances().includes("gone"));
});
