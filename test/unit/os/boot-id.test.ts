// The machine and boot id, where they are reliable.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { machineBootId } from "../../../runtime/os/boot-id.ts";

test("machine id and boot id are returned together, but not in a container or without a machine id", (t) => {
  const root = mkdtempSync(join(tmpdir(), "systole-boot-"));
  t.after(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(join(root, path, ".."), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  write("proc/sys/kernel/random/boot_id", "3f6d1c9e-0000-4000-8000-000000000001\n");
  assert.equal(machineBootId(root), undefined, "no machine id");
  write("etc/machine-id", "uninitialized\n");
  assert.equal(machineBootId(root), undefined, "a machine id that is not one");
  write("etc/machine-id", `${"0123456789abcdef".repeat(2)}\n`);
  const first = machineBootId(root) ?? "";
  assert.match(first, /^[0-9a-f]{16}\.3f6d1c9e-0000-4000-8000-000000000001$/);
  write("proc/sys/kernel/random/boot_id", "3f6d1c9e-0000-4000-8000-000000000002\n");
  const second = machineBootId(root) ?? "";
  assert.notEqual(second, first);
  assert.equal(second.split(".")[0], first.split(".")[0]);
  write(".dockerenv", "");
  assert.equal(machineBootId(root), undefined, "a container");
});
