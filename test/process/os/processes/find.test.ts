// Tests process lookup in /proc: by a mark in the environment, with descendants, and without zombies or unrelated
// processes. Also tests killing by identity: pid, start time and boot id.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { after, describe, test } from "node:test";
import { bootId, findProcesses, lives, processFacts, signalProcess } from "../../../../runtime/os/processes/find.ts";
import { eventually } from "../../../eventually.ts";

const mark = randomUUID();
const children: ChildProcess[] = [];

/** Starts a shell with the mark `value`. Resolves with its pid and its first output. */
async function shell(script: string, value = mark): Promise<{ readonly pid: number; readonly said: string }> {
  const child = spawn("sh", ["-c", script], {
    env: { PATH: process.env["PATH"] ?? "", SYSTOLE_TEST: value },
    stdio: ["ignore", "pipe", "ignore"],
    detached: true,
  });
  children.push(child);
  const [output] = await once(child.stdout, "data");
  return { pid: child.pid ?? 0, said: String(output).trim() };
}

describe("processes", { skip: process.platform === "linux" ? false : "missing: Linux (/proc)" }, () => {
  after(() => {
    for (const { pid } of children) {
      try {
        if (pid !== undefined) process.kill(-pid, "SIGKILL");
      } catch {
        // The process has exited.
      }
    }
  });

  const found = async () => (await findProcesses({ marker: `SYSTOLE_TEST=${mark}` })).map(({ pid }) => pid);

  test("a mark finds its carriers and their unmarked descendants, but not those with another value", async () => {
    assert.deepEqual(await found(), []);
    const plain = await shell("sleep 1000 & echo $!; wait");
    const bare = await shell("env -i sleep 1000 & echo $!; wait");
    const other = await shell("SYSTOLE_TEST=other sleep 1000 & echo $!; wait");
    await shell("echo up; sleep 1000", `${mark}x`);
    const expected = [plain.pid, Number(plain.said), bare.pid, Number(bare.said), other.pid].sort((a, b) => a - b);
    await eventually(async () => (await found()).length === expected.length, "all processes are found");
    assert.deepEqual(await found(), expected);
  });

  test("a kill by identity works, and a wrong start time kills nothing", async () => {
    const victims = await findProcesses({ marker: `SYSTOLE_TEST=${mark}` });
    const [first] = victims;
    assert.ok(first);
    assert.equal(signalProcess({ ...first, startTicks: first.startTicks + 1 }, "SIGKILL"), false);
    assert.equal(signalProcess({ ...first, bootId: "another" }, "SIGKILL"), false);
    assert.ok(lives(first));
    for (const victim of victims) signalProcess(victim, "SIGKILL");
    await eventually(async () => (await findProcesses({ identities: victims })).length === 0, "the victims end");
    assert.deepEqual(await findProcesses({ identities: victims }), []);
    assert.deepEqual(await found(), []);
  });

  test("a zombie is not alive", async () => {
    // The shell execs a sleep that never reaps its child.
    const parent = await shell("sleep 1000 & echo $!; exec sleep 1000", randomUUID());
    await eventually(
      () => readFileSync(`/proc/${parent.pid}/comm`, "utf8") === "sleep\n",
      "the shell has become sleep",
    );
    const pid = Number(parent.said);
    process.kill(pid, "SIGKILL");
    await eventually(() => processFacts(pid)?.ended !== false, "the child ends");
    const facts = processFacts(pid);
    assert.equal(facts?.ended, true);
    assert.equal(lives({ pid, startTicks: facts.startTicks, bootId: bootId() ?? "" }), false);
  });
});
