// Tests that the forced kill finds processes that escaped from the node or its earlier incarnation, and no others.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { killNodeProcesses } from "../../../../runtime/os/processes/kill-all.ts";
import { claimNode } from "../../../../runtime/os/processes/marks.ts";
import { processFacts } from "../../../../runtime/os/processes/proc.ts";

const MARKS = join(import.meta.dirname, "../../../../runtime/os/processes/marks.ts");
/** A service that leaves its session, clears its environment, and prints its pid. */
const HIDDEN = "env -i setsid sh -c 'echo $$; exec sleep 1000' & wait";

/** Runs a node with this state directory that starts a service and then exits. */
async function runEarlierIncarnation(stateDirectory: string): Promise<number> {
  const program = `import { spawn } from "node:child_process";
    import { claimNode } from ${JSON.stringify(MARKS)};
    claimNode(${JSON.stringify(stateDirectory)});
    const shell = spawn("sh", ["-c", ${JSON.stringify(HIDDEN)}], { detached: true, stdio: ["ignore", "pipe", "ignore"] });
    shell.stdout.once("data", (line) => { process.stdout.write(line, () => process.exit(0)); });`;
  const node = spawn(process.execPath, ["--import", "tsx", "--input-type=module", "-e", program], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  return await saidPid(node);
}

async function saidPid(child: ChildProcess): Promise<number> {
  assert.ok(child.stdout);
  return Number(String((await once(child.stdout, "data"))[0]));
}

function isAlive(pid: number): boolean {
  return processFacts(pid)?.ended === false;
}

const directory = mkdtempSync(join(tmpdir(), "systole-forced-end-"));
const skip = claimNode(directory) === undefined ? "missing: a hard limit on file locks that allows marks" : false;
test.after(() => rmSync(directory, { recursive: true, force: true }));

test("processes of this and an earlier incarnation are killed, but none of another node", { skip }, async () => {
  const foreign = await runEarlierIncarnation(join(directory, "another"));
  const before = await runEarlierIncarnation(directory);
  const now = await saidPid(spawn("sh", ["-c", HIDDEN], { detached: true, stdio: ["ignore", "pipe", "ignore"] }));
  try {
    assert.deepEqual([before, now, foreign].map(isAlive), [true, true, true]);
    await killNodeProcesses(directory);
    assert.deepEqual([before, now, foreign].map(isAlive), [false, false, true]);
  } finally {
    process.kill(foreign, "SIGKILL");
  }
});
