// Tests that a node that crashes at any step of starting a service finds it in its next incarnation, and starts nothing
// twice.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { lives } from "../../../../runtime/os/processes/find.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { eventually } from "../../../eventually.ts";

const HOST = join(import.meta.dirname, "dying-host.ts");
const never = new AbortController().signal;

/** Processes whose command line is `sleep SECONDS`. */
function sleepers(seconds: string): number {
  const { stdout } = spawnSync("pgrep", ["-f", `^sleep ${seconds}$`], { encoding: "utf8" });
  return stdout.split("\n").filter((line) => line !== "").length;
}

/** The moments of the crash. The index is the number of state writes after which dying-host.ts kills itself. */
const STEPS = ["before anything", "between starting it and writing down who it is", "after all"];

describe("a node that dies", { skip: process.platform === "linux" ? false : "missing: Linux (/proc)" }, () => {
  for (const [count, step] of STEPS.entries()) {
    test(`${step} starts nothing twice in its next life`, async () => {
      const directory = mkdtempSync(join(tmpdir(), "systole-crash-"));
      const seconds = `${86_400 + process.pid * 10 + count}`;
      const first = spawn(process.execPath, ["--import", "tsx", HOST, directory, `${count}`, seconds], {
        stdio: "inherit",
      });
      const [, signal] = await once(first, "exit");
      assert.equal(signal, "SIGKILL");
      // Once the environment is gone, the process has executed the other program.
      const expected = count === 0 ? 0 : 1;
      await eventually(() => sleepers(seconds) === expected, "the daemon has settled");
      const states = openStateStore(join(directory, "state"));
      const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
      const daemon = daemons.of("a", never);
      try {
        const before = await daemon.adopt();
        assert.equal(before.identity !== undefined, expected === 1);
        const identity = await daemon.start("sleep", [seconds]);
        await eventually(() => sleepers(seconds) > 0, "the daemon runs");
        assert.equal(sleepers(seconds), 1);
        await daemon.stop();
        assert.ok(!lives(identity));
        assert.equal(sleepers(seconds), 0);
      } finally {
        await daemon.stop({ graceMs: 0 });
        daemons.close();
        rmSync(directory, { recursive: true, force: true });
      }
    });
  }
});
