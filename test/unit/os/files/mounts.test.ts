// Tests which paths are on a foreign mount: one that is neither in memory nor on the node's own devices. The symbolic
// links are real, and the mount table is invented. `foreignMountOf` returns the id of the mount.

import assert from "node:assert/strict";
import { closeSync, mkdtempSync, openSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Mounts } from "../../../../runtime/os/files/mounts.ts";

const root = realpathSync(mkdtempSync(join(tmpdir(), "systole-mounts-")));
after(() => rmSync(root, { recursive: true }));

const table = [
  "900001 0 8:1 / / rw - ext4 /dev/sda1 rw",
  `900002 1 0:50 / ${root}/my\\040share rw shared:1 - nfs4 server:/ rw`,
  `900003 2 0:51 / ${root}/my\\040share/inner rw - nfs4 other:/ rw`,
  `900004 1 0:52 / ${root}/memory rw - tmpfs tmpfs rw`,
  `900005 1 8:1 /srv ${root}/bound rw - ext4 /dev/sda1 rw`,
].join("\n");
const mounts = new Mounts(["/"], () => table);

test("a path belongs to its innermost mount, and only memory and the node's devices are its own", () => {
  const names = ["my share", "my share/a", "my share/inner/a", "my shares", "memory/a", "bound/a"];

  assert.deepEqual(
    names.map((name) => mounts.foreignMountOf(join(root, name))),
    [900002, 900002, 900003, undefined, undefined, undefined],
  );
});

test("links are followed as the call would follow them", () => {
  symlinkSync("my share/a", join(root, "link"));
  symlinkSync("loop", join(root, "loop"));

  assert.equal(mounts.foreignMountOf(join(root, "link")), 900002);
  // With `false`, a link at the end of the path is not followed.
  assert.equal(mounts.foreignMountOf(join(root, "link"), false), undefined);
  assert.equal(mounts.foreignMountOf(join(root, "link/b"), false), 900002);
  assert.equal(mounts.foreignMountOf(join(root, "loop")), undefined);
});

test("the files of a process's memory are foreign, and its other files are not", () => {
  for (const path of ["/proc/7/environ", "/proc/7/task/8/cmdline", "/proc/7/maps"])
    assert.notEqual(mounts.foreignMountOf(path), undefined, path);
  for (const path of ["/proc/cmdline", "/proc/7/status"]) assert.equal(mounts.foreignMountOf(path), undefined, path);
});

test("an open file whose mount is no longer listed is foreign", { skip: process.platform !== "linux" }, (t) => {
  const descriptor = openSync(root, "r");
  t.after(() => closeSync(descriptor));

  assert.notEqual(mounts.foreignMountOf(`/proc/self/fd/${descriptor}/a`), undefined);
});
