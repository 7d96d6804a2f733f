// The files of a resource on a real disk: they change together, also through a crash, and nothing of a person's is lost.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { SALT_BYTES } from "../../../../runtime/model/files/parameters.ts";
import { digestOf } from "../../../../runtime/node/files/store.ts";
import { Installer } from "../../../../runtime/plugin-host/files/installer.ts";

const owner = `${process.getuid()}:${process.getgid()}`;
const { signal } = new AbortController();

function makeNode(t) {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "systole-files-")));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const [etc, state] = [join(root, "etc"), join(root, "state")];
  fs.mkdirSync(etc, 0o755);
  const contents = new Map();
  const events = [];
  const open = () =>
    new Installer({
      stateDirectory: state,
      ledgerFile: join(state, "written.json"),
      onEvent: ({ code }) => events.push(code),
      readContents: async (files) => files.map(({ digest }) => contents.get(digest)),
    });
  const filesOf = (texts) =>
    Object.entries(texts).map(([name, text]) => {
      const digest = digestOf(Buffer.from(text));
      contents.set(digest, Buffer.from(text));
      return { path: join(etc, name), owner, mode: "0640", size: text.length, digest, isPrivate: false };
    });
  const disk = (pattern = /./) => {
    const names = fs.readdirSync(etc).filter((name) => pattern.test(name) && fs.lstatSync(join(etc, name)).isFile());
    return Object.fromEntries(names.map((name) => [name, fs.readFileSync(join(etc, name), "utf8")]));
  };
  const install = (texts, { keeps = true, ...more } = {}) =>
    open().install(
      { resource: "web", files: filesOf(texts), signal, ...more },
      async () => disk(VISIBLE),
      () => keeps,
    );
  return { root, etc, contents, events, open, filesOf, disk, install };
}

const VISIBLE = /^[^.]/;

test("files get their content and mode, and only a person's file is kept beside its replacement", async (t) => {
  const { etc, disk, install, events } = makeNode(t);
  fs.writeFileSync(join(etc, "a"), "packaged");
  fs.writeFileSync(join(etc, "same"), "same");
  await install({ a: "1", same: "same", "new/deep/b": "1" });
  await install({ a: "2" });
  assert.deepEqual([disk(VISIBLE), Object.values(disk(/^\./))], [{ a: "2", same: "same" }, ["packaged"]]);
  assert.deepEqual(events, ["plugin-file-kept"]);
  for (const name of ["same", "new/deep/b"]) assert.equal(fs.statSync(join(etc, name)).mode & 0o777, 0o640);
});

test("a trial sees the new files, and leaves the disk as it was", async (t) => {
  const { etc, disk, install } = makeNode(t);
  fs.writeFileSync(join(etc, "a"), "packaged");
  assert.deepEqual(await install({ a: "1", b: "1" }, { keeps: false }), { a: "1", b: "1" });
  assert.deepEqual(disk(), { a: "packaged" });
});

test("an edit by hand is reported, stays on a standby, and is kept when a start replaces it", async (t) => {
  const { etc, disk, install, open, filesOf } = makeNode(t);
  await install({ a: "1", b: "1" });
  fs.writeFileSync(join(etc, "a"), "by hand");
  fs.rmSync(join(etc, "b"));
  await install({ a: "1", b: "1" }, { sparesEdits: true });
  assert.deepEqual(disk(), { a: "by hand", b: "1" });
  assert.deepEqual(await open().edited(filesOf({ a: "1", b: "1" })), [join(etc, "a")]);

  await install({ a: "1", b: "1" });
  assert.deepEqual([disk(VISIBLE), Object.values(disk(/^\./))], [{ a: "1", b: "1" }, ["by hand"]]);
});

test("if one file cannot be written, none changes", async (t) => {
  const { etc, disk, install, open, filesOf, contents } = makeNode(t);
  await install({ a: "1" });
  fs.mkdirSync(join(etc, "b"));
  await assert.rejects(install({ a: "2", b: "2" }));

  const files = filesOf({ a: "2", c: "lost" });
  contents.delete(files[1].digest);
  await assert.rejects(open().install({ resource: "web", files, signal }, assert.fail, assert.fail));
  assert.deepEqual(disk(), { a: "1" });
});

test("no link is followed that another user can replace, and none leads into the state directory", async (t) => {
  const { root, etc, disk, install } = makeNode(t);
  await install({ a: "1" });
  fs.mkdirSync(join(root, "elsewhere"));
  fs.writeFileSync(join(root, "elsewhere/victim"), "precious");
  fs.symlinkSync(join(root, "elsewhere/victim"), join(etc, "last"));
  fs.symlinkSync("../elsewhere", join(etc, "directory"));
  fs.symlinkSync("../state", join(etc, "own"));

  await install({ last: "1", "directory/b": "1" });
  await assert.rejects(install({ "own/written.json": "1" }));
  fs.chmodSync(etc, 0o777);
  await assert.rejects(install({ "directory/victim": "1" }));
  assert.equal(disk().last, "1");
  assert.deepEqual(
    ["victim", "b"].map((name) => fs.readFileSync(join(root, "elsewhere", name), "utf8")),
    ["precious", "1"],
  );
});

test("after a crash at any step, the node has all old files or all new ones, and the person's file", async (t) => {
  let left = Number.POSITIVE_INFINITY;
  for (const name of ["link", "rename", "unlink"]) {
    const real = promises[name];
    t.mock.method(promises, name, (...args) => (--left < 0 ? Promise.reject(new Error("crashed")) : real(...args)));
  }
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });

  const [old, next] = [
    { a: "1", b: "by hand" },
    { a: "2", b: "2", c: "2" },
  ];
  const outcomes = new Set();
  for (const keeps of [true, false])
    for (let step = 0, isWhole = false; !isWhole; step += 1) {
      const { etc, disk, install, open } = makeNode(t);
      await install({ a: "1" });
      fs.writeFileSync(join(etc, "b"), "by hand");

      left = step;
      await install(next, { keeps }).catch(() => undefined);
      [isWhole, left] = [left >= 0, Number.POSITIVE_INFINITY];
      await open().recover();

      const isNew = keeps && disk().a === "2";
      assert.deepEqual(disk(VISIBLE), isNew ? next : old, `step ${step}`);
      assert.ok(Object.values(disk()).includes("by hand"), `step ${step}`);
      outcomes.add(isNew);
    }
  assert.equal(outcomes.size, 2);
});

test("a withdrawn first version gives way to what was there, unless a person has changed it", async (t) => {
  const { etc, disk, install, filesOf } = makeNode(t);
  fs.writeFileSync(join(etc, "replaced"), "mine");
  const bad = { replaced: "typo", added: "typo", edited: "typo" };
  await install({ ...bad, deleted: "good" });
  fs.writeFileSync(join(etc, "edited"), "corrected");

  await install({}, { withdrawn: filesOf(bad).map(({ digest }) => digest.slice(0, 12)) });
  assert.deepEqual(disk(), { deleted: "good", edited: "corrected", replaced: "mine" });
});

test("a message loses the words of private files, and does not wait for a content that hangs", async (t) => {
  const { open, filesOf } = makeNode(t);
  const [key, conf] = filesOf({ key: `${"s".repeat(SALT_BYTES)}password=hunter22;`, conf: "listen" });
  const files = [{ ...key, isPrivate: true }, conf];
  assert.match((await open().words.redactor("web", files))('bad "hunter22" after listen'), /^bad "\W+" after listen$/);

  t.mock.timers.enable({ apis: ["setTimeout"] });
  const hanging = new Installer({ ledgerFile: "", readContents: () => new Promise(() => undefined) });
  const redactor = hanging.words.redactor("web", files);
  t.mock.timers.tick(1_000);
  assert.doesNotMatch((await redactor)("bad hunter22"), /hunter22/);
});

test("an edit by hand is noticed, even if it keeps the file's size and time of modification", async (t) => {
  const { etc, open, filesOf, install } = makeNode(t);
  await install({ a: "1" });
  const [installer, files, path] = [open(), filesOf({ a: "1" }), join(etc, "a")];
  fs.utimesSync(path, 1, 1);
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 60_000 });
  assert.deepEqual(await installer.edited(files), []);

  const { ctimeMs } = fs.statSync(path);
  while (fs.statSync(path).ctimeMs === ctimeMs) fs.writeFileSync(path, "2");
  fs.utimesSync(path, 1, 1);
  assert.deepEqual(await installer.edited(files), [path]);
});
