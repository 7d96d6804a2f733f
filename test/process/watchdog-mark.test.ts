// A node does not start on a machine that its watchdog is about to reset, and starts on the same machine after the
// reset.
//
// The mark is the file in which a node records that it has armed the watchdog. The watchdog device is a FIFO.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";

const directory = mkdtempSync(join(tmpdir(), "systole-watchdog-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const pipe = join(directory, "watchdog");
const mark = join(directory, "watchdog-armed");

/** A machine is a PID namespace. */
const MACHINE = ["--pid", "--fork", "--kill-child=SIGKILL", "--mount-proc"];
const missing = spawnSync("unshare", [...MACHINE, "mkfifo", pipe]).status !== 0;
const skip = missing && "missing: the right to make a PID namespace (root)";

/**
 * Starts repeatedly on one machine, arming the watchdog and crashing each time. Returns "started" or the refusal for
 * each start.
 */
function boot(starts: number): string[] {
  const module = fileURLToPath(new URL("../../runtime/node/fencing/watchdog-device.ts", import.meta.url));
  const code = `import { armWatchdog, refuseBeforeReset } from ${JSON.stringify(module)};
    for (let start = 0; start < ${starts}; start += 1) {
      try {
        refuseBeforeReset(${JSON.stringify(directory)});
        const armed = armWatchdog({ device: ${JSON.stringify(pipe)} }, 1000, ${JSON.stringify(directory)});
        console.log(armed.problem ?? "started");
      } catch (error) {
        console.log(error.message);
      }
    }`;
  // Linux soon reuses namespace numbers. Here the number always appears reused.
  const script = `[ ! -e "$0" ] || sed -i "s/^pid:[^ ]*/$(readlink /proc/self/ns/pid)/" "$0"; "$@"`;
  const args = [...MACHINE, "sh", "-c", script, mark, process.execPath, "--import", "tsx"];
  const { stdout, stderr } = spawnSync("unshare", [...args, "--input-type=module", "--eval", code], {
    encoding: "utf8",
  });
  assert.equal(stderr, "");
  return stdout.trim().split("\n");
}

test("a node starts only on a machine that was reset since it armed the watchdog", { skip }, () => {
  const [first, second] = boot(2);
  assert.equal(first, "started");
  assert.match(second ?? "", /the watchdog resets this machine within seconds/);
  assert.match(readFileSync(mark, "utf8"), /^pid:/);
  assert.deepEqual(boot(1), ["started"]);
});
