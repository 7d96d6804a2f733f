// Tests that a node's next incarnation kills the guests of a killed node, and nothing else.
//
// A guest is the process that runs a plugin. It is recognised by its working directory and its heap option.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { killLeftovers } from "../../../../runtime/plugin-host/sandbox/leftovers.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-leftovers-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const skip = process.platform === "linux" ? false : "missing: /proc";

test("guests of an earlier incarnation are killed; other processes in that directory and other nodes' guests survive", {
  skip,
}, async () => {
  const start = (cwd: string, ...options: string[]) =>
    spawn(process.execPath, [...options, "-e", "console.log(); setInterval(() => {}, 1e6)"], { cwd });
  const guest = start(directory, "--max-old-space-size=64");
  const others = [start(directory), start("/", "--max-old-space-size=64")];
  await Promise.all([guest, ...others].map((child) => once(child.stdout, "data")));
  const ended = once(guest, "exit");
  killLeftovers(directory);
  assert.deepEqual(await ended, [null, "SIGKILL"]);
  for (const other of others) {
    assert.equal(other.exitCode ?? other.signalCode, null);
    other.kill("SIGKILL");
  }
});
