// The storage of paths and devices, on a made-up mount table and sysfs.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test } from "node:test";
import { diskStorage, storageOf } from "../../../../runtime/os/files/storage.ts";

test("a path has the storage of its innermost, latest mount", async () => {
  const table = ["/ nfs", "/dev devtmpfs", "/srv autofs", "/srv nfs4", "/srv/tmp tmpfs", "/opt fuse.other"];
  const mounts = table.map((line, id) => {
    const [point = "", type = ""] = line.split(" ");
    return { id, device: `0:${id}`, root: "/", point, type, source: "", options: [] };
  });

  const expected = {
    "/srv2": "local",
    "/srv/a": "shared",
    "/srv/tmp": "local",
    "/opt/a": "unknown",
    "/dev/vg/a": "unknown",
  };
  for (const [path, storage] of Object.entries(expected))
    assert.equal((await storageOf(path, mounts)).storage, storage, path);

  const bound = mounts.map((mount) => ({ ...mount, root: "/private" }));
  assert.notEqual((await storageOf("/a", mounts)).identity, (await storageOf("/a", bound)).identity);
});

test("a device has the storage of the disks below it", async (t) => {
  const sysfs = mkdtempSync(join(tmpdir(), "systole-sysfs-"));
  t.after(() => rmSync(sysfs, { recursive: true }));
  const device = (name: string, ...lower: string[]): string => {
    const path = join(sysfs, name);
    mkdirSync(`${path}/slaves`, { recursive: true });
    if (/sd.\d$/.test(name)) writeFileSync(`${path}/partition`, "1");
    for (const below of lower) symlinkSync(below, `${path}/slaves/${basename(below)}`);
    return path;
  };

  const root = device("dm-0", device("ata1/sda/sda1"));
  const volume = device("dm-1", device("ata1/sda/sda2"));
  const multipath = device("dm-2", device("host2/session1/sdb"), device("host3/rport-3:0-0/sdc"));
  const devices = [volume, device("drbd0", volume), device("dm-3", multipath), device("md0", multipath, device("vdb"))];
  assert.deepEqual(await Promise.all(devices.map((entry) => diskStorage(entry, root))), [
    "local",
    "shared",
    "shared",
    "unknown",
  ]);
});
