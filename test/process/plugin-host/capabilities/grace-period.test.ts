// When a stopping daemon is killed: real processes, on a clock that the test sets.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { procText } from "../../../../runtime/os/processes/proc.ts";
import { beginGracePeriod } from "../../../../runtime/plugin-host/capabilities/grace-period.ts";
import { eventually } from "../../../eventually.ts";

const skip = process.platform === "linux" ? false : "missing: Linux (/proc)";
const TIMEOUT_SECONDS = 100;

/**
 * Begins the grace period of a daemon, played by a shell that `run` gives commands to. Its descriptor 3 is its log, and
 * 4 a data file. `isKilledAt` sets the clock, and says whether the grace period is over.
 */
async function stopping(t: TestContext, graceMs?: number) {
  const directory = mkdtempSync(join(tmpdir(), "systole-grace-"));
  const shell = spawn("sh", [], { cwd: directory, stdio: ["pipe", "pipe", "inherit"] });
  t.after(() => {
    shell.kill("SIGKILL");
    rmSync(directory, { recursive: true });
  });
  const run = async (command: string): Promise<void> => {
    shell.stdin.write(`${command}; echo\n`);
    await once(shell.stdout, "data");
  };
  await run("exec 3>>log 4>table");

  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const errors: string[] = [];
  const log = { debug() {}, info() {}, warn() {}, error: (text: string) => void errors.push(text) };
  const pids = [shell.pid ?? 0];
  const isOver = await beginGracePeriod(graceMs, pids, { endsMs: TIMEOUT_SECONDS * 1_000, log });
  const isKilledAt = async (seconds: number): Promise<boolean> => {
    nowMs = seconds * 1_000;
    return await isOver(pids);
  };
  return { shell, run, isKilledAt, errors };
}

test("a daemon that only logs is killed after the default grace period", { skip }, async (t) => {
  const { run, isKilledAt, errors } = await stopping(t);
  await run("echo ignored >&3; exec 5<log");
  assert.deepEqual([await isKilledAt(4), await isKilledAt(5), errors], [false, true, []]);
});

test("a daemon that writes is spared until it stops writing", { skip }, async (t) => {
  const { run, isKilledAt } = await stopping(t);
  for (const seconds of [5, 10]) {
    await run("printf %100000s data >&4");
    assert.equal(await isKilledAt(seconds), false);
  }
  assert.equal(await isKilledAt(15), true);
});

test("a daemon with an unfinished file is spared until shortly before the timeout", { skip }, async (t) => {
  const { run, isKilledAt, errors } = await stopping(t);
  await run("exec 5>snapshot");
  assert.deepEqual([await isKilledAt(5), await isKilledAt(79), errors.length], [false, false, 0]);
  assert.deepEqual([await isKilledAt(80), errors.length], [true, 1]);
});

test("a daemon that freezes while it saves is killed", { skip }, async (t) => {
  const { shell, run, isKilledAt } = await stopping(t);
  await run("exec 5>snapshot");
  assert.equal(await isKilledAt(5), false);
  shell.kill("SIGSTOP");
  await eventually(() => procText(`${shell.pid}/stat`)?.includes(") T "), "it is suspended");
  assert.equal(await isKilledAt(10), true);
});

for (const [graceMs, seconds] of [
  [2_000, 2],
  [3_600_000, 80],
] as const) {
  test(`a grace period of ${graceMs} ms ends after ${seconds} s, also during a save`, { skip }, async (t) => {
    const { run, isKilledAt } = await stopping(t, graceMs);
    await run("exec 5>snapshot");
    assert.deepEqual([await isKilledAt(seconds - 1), await isKilledAt(seconds)], [false, true]);
  });
}
