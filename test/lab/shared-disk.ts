// A disk for fencing, formatted by the real `sbd`.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Scope } from "../scope.ts";
import { runSync } from "./command.ts";
import type { Requirement } from "./requires.ts";

export const SHARED_DISK: readonly Requirement[] = ["loop devices", { sbd: "sbd" }];

const SIZE_BYTES = 1_048_576;

/** Returns a loop device that lasts until the scope ends. */
export function makeSharedDisk(scope: Scope): string {
  const directory = mkdtempSync(join(tmpdir(), "systole-disk-"));
  const file = join(directory, "disk");
  writeFileSync(file, Buffer.alloc(SIZE_BYTES));

  const device = runSync(["losetup", "--find", "--show", file]).trim();
  scope.after(() => {
    spawnSync("losetup", ["--detach", device]);
    rmSync(directory, { recursive: true, force: true });
  });

  runSync(["sbd", "-d", device, "create"]);
  return device;
}
