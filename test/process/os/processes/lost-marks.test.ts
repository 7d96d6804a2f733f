// Tests that a daemon remains the node's although it drops its mark, environment, session and parent. This process has
// the role of the node.
//
// The mark is a number that identifies a node's processes. It is inherited as the limit on file locks (`ulimit -x`).

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { after, test } from "node:test";
import { adoptOrphans } from "../../../../runtime/os/orphans.ts";
import { killNodeProcesses } from "../../../../runtime/os/processes/kill-all.ts";
import { watchMarks } from "../../../../runtime/os/processes/lost-marks.ts";
import { claimNode, markOf } from "../../../../runtime/os/processes/marks.ts";
import { processFacts } from "../../../../runtime/os/processes/proc.ts";
import { runCommand } from "../../../../runtime/os/programs/run.ts";
import { eventually } from "../../../eventually.ts";
import { WAIT_MS } from "../../../lab/command.ts";
import { requires } from "../../../lab/requires.ts";

const STATE_DIRECTORY = `/lost-marks-${process.pid}`;
/** Starts a process that has dropped all of these, and prints its pid. */
const DAEMON = "ulimit -S -x hard; setsid env -i sleep 100 >/dev/null 2>&1 & echo $!";

const earlierChild = spawn("sleep", ["300"], { stdio: "ignore" });
const skip = claimNode(STATE_DIRECTORY) === undefined && "missing: a hard limit on file locks that allows marks";
adoptOrphans();
watchMarks();

earlierChild.unref();
after(async () => {
  earlierChild.kill("SIGKILL");
  await killNodeProcesses(STATE_DIRECTORY);
});

/** Runs the script as the program of a resource, and returns the number that it prints. */
async function bash(script: string): Promise<number> {
  const context = {
    signal: AbortSignal.timeout(WAIT_MS),
    childEnvironment: {},
    forResource: "app",
    isMonitor: true,
  };
  return Number((await runCommand("bash", ["-c", script], {}, context)).stdout);
}

const untilMarked = (pid: number) => eventually(() => markOf(pid) === markOf("self"), "the daemon is marked");

test("a daemon that is started through runuser is marked again", {
  skip: skip || requires("root", { "/usr/sbin/runuser": "util-linux" }),
}, async () => {
  await untilMarked(await bash(`/usr/sbin/runuser -u root -- bash -c '${DAEMON}'`));
});

test("a process is marked again while its program still runs", { skip }, async () => {
  const loseMark = "(ulimit -S -x hard; while [ $(ulimit -x) = $(ulimit -H -x) ]; do sleep 0.05; done; ulimit -x)";

  // The second subshell begins after a scan has seen the program.
  assert.equal(await bash(`${loseMark} >/dev/null; ${loseMark}`), markOf("self"));
});

test("a fenced node kills a daemon that no scan has seen yet, and reaps it", { skip }, async () => {
  const daemon = await bash(DAEMON);

  await killNodeProcesses(STATE_DIRECTORY);

  await eventually(() => processFacts(daemon) === undefined, "the daemon is gone");
  assert.equal(processFacts(earlierChild.pid ?? 0)?.ended, false, "a child that the node has not started is spared");
});

test("reaping orphans takes no exit status from a program", { skip }, async () => {
  const orphans = await Promise.all(Array.from({ length: 100 }, () => bash("sleep 0.01 & echo $!")));

  await eventually(() => orphans.every((pid) => processFacts(pid) === undefined), "all are reaped");
});
