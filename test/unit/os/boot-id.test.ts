// The machine and boot id, where they are reliable.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { compareBoots } from "../../../runtime/model/fencing/boots.ts";
import { machineBootId } from "../../../runtime/os/boot-id.ts";

function machine(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), "systole-boot-"));
  t.after(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(join(root, path, ".."), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  return { root, write };
}

test("machine id and boot id are returned together, but not in a container or without a machine id", (t) => {
  const { root, write } = machine(t);
  write("proc/sys/kernel/random/boot_id", "3f6d1c9e-0000-4000-8000-000000000001\n");
  assert.equal(machineBootId(root, root), undefined, "no machine id");
  write("etc/machine-id", "uninitialized\n");
  assert.equal(machineBootId(root, root), undefined, "a machine id that is not one");
  write("etc/machine-id", `${"0123456789abcdef".repeat(2)}\n`);
  const first = machineBootId(root, root) ?? "";
  assert.match(first, /^[0-9a-f]{16}\.3f6d1c9e-0000-4000-8000-000000000001$/);
  write("proc/sys/kernel/random/boot_id", "3f6d1c9e-0000-4000-8000-000000000002\n");
  const second = machineBootId(root, root) ?? "";
  assert.notEqual(second, first);
  assert.equal(second.split(".")[0], first.split(".")[0]);
  write(".dockerenv", "");
  assert.equal(machineBootId(root, root), undefined, "a container");
});

test("a boot with another firmware UUID is no reboot, and the first machine keeps the id of release 0.4.0", (t) => {
  const { root, write } = machine(t);
  write("etc/machine-id", `${"0123456789abcdef".repeat(2)}\n`);
  const boot = (id: string, uuid: string): string | undefined => {
    write("proc/sys/kernel/random/boot_id", `${id}\n`);
    write("sys/class/dmi/id/product_uuid", `${uuid}\n`);
    return machineBootId(root, root);
  };

  const placeholder = boot("a", "00000000-0000-0000-0000-000000000000");
  const first = boot("a", "11223344-5566-7788-99aa-bbccddeeff00");
  assert.deepEqual([placeholder, first], ["65a155670b075b88.a", "65a155670b075b88.a"]);
  assert.equal(compareBoots(first, boot("b", "44332211-6655-8877-99aa-bbccddeeff00")), "rebooted", "byte order");

  const other = "0f0e0d0c-0b0a-0908-0706-050403020100";
  const copy = boot("c", other);
  assert.equal(compareBoots(first, copy), "replaced");
  assert.equal(compareBoots(copy, boot("d", other)), "rebooted");

  rmSync(join(root, "first-machine"));
  assert.equal(compareBoots(copy, boot("c", other)), "same", "a lost state directory is no new boot");
});
