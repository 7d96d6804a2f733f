// The owners and identities of files in the fake world.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld } from "../../../sdk/testing/mod.ts";

test("an owner stays with a file that is renamed or preserved, and not with one that is replaced", async () => {
  const { fs } = createFakeWorld().context({});
  const ownerOf = async (path: string) => {
    const status = await fs.stat(path);
    return `${status?.uid}:${status?.gid}`;
  };
  await fs.writeText("/a", "");

  await fs.chown?.("/a", { user: 12, group: 34 });
  await fs.chown?.("/a", { group: "root" });
  await fs.rename("/a", "/b");
  await fs.writeText("/b", "kept", { preserve: true });
  assert.equal(await ownerOf("/b"), "12:0");

  await fs.writeText("/b", "replaced");
  assert.equal(await ownerOf("/b"), "0:0");
  await assert.rejects(async () => fs.chown?.("/a", { user: 12 }), { systemCode: "ENOENT" });
});

test("files have one device and different inodes, and only an existing one can be removed", async () => {
  const { fs } = createFakeWorld().context({});
  await fs.writeText("/directory/a", "");
  const [file, directory] = [(await fs.stat("/directory/a"))?.details, (await fs.stat("/directory"))?.details];
  assert.ok(file && directory);
  assert.deepEqual([file.dev === directory.dev, file.ino === directory.ino], [true, false]);

  await assert.rejects(async () => fs.removeExisting?.("/directory", "file"), { systemCode: "EISDIR" });
  await fs.removeExisting?.("/directory/a", "file");
  await assert.rejects(async () => fs.removeExisting?.("/directory/a", "file"), { systemCode: "ENOENT" });
});
