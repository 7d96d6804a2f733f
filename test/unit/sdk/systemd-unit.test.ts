// Agents that were written for the deprecated methods of `SystemdUnit` have permissions only for these files and commands.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SystemdUnit } from "../../../sdk/mod.ts";

test("the deprecated methods keep their drop-in and their commands", async () => {
  const files = new Map<string, string>();
  const commands: string[] = [];
  const unit = new SystemdUnit("older.service", {
    async systemctl([verb = ""]) {
      commands.push(verb);
      return { code: 0, stdout: "Id=older.service\nActiveState=active\nMainPID=0\n", stderr: "" };
    },
    readText: async (path) => files.get(path),
    writeDropIn: async (_, path, text) => files.set(path, text).has(path),
    remove: async (path) => files.delete(path),
    warn: assert.fail,
  });
  const dropIns = ["/run/systemd/system/older.service.d/50-systole.conf"];

  assert.deepEqual(await unit.prepareStart(), ["start", "older.service"]);
  assert.deepEqual([...files.keys()], dropIns);
  assert.deepEqual(await unit.prepareStop(), ["stop", "older.service"]);
  assert.deepEqual([...files.keys()], []);

  await unit.monitor();
  assert.deepEqual([...files.keys()], dropIns);
  assert.deepEqual(new Set(commands), new Set(["show", "daemon-reload"]));
});
