// Runs the demo as a new user would: the built program, real processes, and one run per failure mode.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { findProcesses } from "../../runtime/os/processes/find.ts";
import { skipIfQuick } from "../runs.ts";

const PROGRAM = join(dirname(fileURLToPath(import.meta.url)), "../../dist/systole.mjs");
/** Above the default, for a busy machine. A longer one costs CPU time: the demo polls its web server throughout. */
const DETECTION_MS = 1_500;
/** The silence counts from the last heartbeat, which can precede the fault by a fifth of the timeout. */
const MIN_FAILOVER_MS = 0.8 * DETECTION_MS;

interface Run {
  readonly status: number | null;
  readonly stdout: string;
  /** The files that remain in its temporary directory. */
  readonly left: readonly string[];
  /** The number of its processes that remain. */
  readonly alive: number;
}

async function runDemoOnce(...options: readonly string[]): Promise<Run> {
  const directory = mkdtempSync(join(tmpdir(), "systole-test-"));
  const marker = `SYSTOLE_TEST_RUN=${directory}`;
  const child = spawn(
    process.execPath,
    [PROGRAM, "demo", "--once", "--detection-timeout", `${DETECTION_MS}`, ...options],
    {
      env: { ...process.env, TMPDIR: directory, SYSTOLE_TEST_RUN: directory },
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  let stdout = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
  });
  const status = await new Promise<number | null>((resolve) => child.on("close", resolve));
  const alive = (await findProcesses({ marker })).length;
  const left = readdirSync(directory);
  rmSync(directory, { recursive: true, force: true });
  return { status, stdout, left, alive };
}

describe("the demo, without interaction", () => {
  for (const options of ["--kill kill", "--kill stop", "--kill coordinator --json"]) {
    test(`fails over with ${options} and leaves nothing behind`, {
      skip: options !== "--kill kill" && skipIfQuick,
    }, async () => {
      const run = await runDemoOnce(...options.split(" "));
      assert.equal(run.status, 0, run.stdout);

      const lines = run.stdout.trimEnd().split("\n");
      if (options.endsWith("--json")) assert.equal(lines.length, 1, run.stdout);

      const result = JSON.parse(lines.at(-1) ?? "");
      assert.equal(result.ok, true);
      assert.ok(result.detectMs >= DETECTION_MS, `detected after ${result.detectMs} ms`);
      assert.ok(result.failoverMs > MIN_FAILOVER_MS && result.fenceMs > 0 && result.startMs > 0, run.stdout);
      assert.deepEqual(run.left, []);
      assert.equal(run.alive, 0);
    });
  }
});

test("the nodes are stopped even if the reader closes the output", {
  skip: skipIfQuick,
}, async () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-test-"));
  const child = spawn(process.execPath, [PROGRAM, "demo", "--once", "--detection-timeout", `${DETECTION_MS}`], {
    env: { ...process.env, TMPDIR: directory, SYSTOLE_TEST_RUN: directory },
    stdio: ["ignore", "pipe", "pipe"],
  });
  child.stdout.once("data", () => child.stdout.destroy());
  const errors: string[] = [];
  child.stderr.on("data", (data) => errors.push(String(data)));
  const status = await new Promise<number | null>((resolve) => child.on("close", resolve));
  assert.equal(status, 0, errors.join(""));
  assert.deepEqual(readdirSync(directory), []);
  assert.deepEqual(await findProcesses({ marker: `SYSTOLE_TEST_RUN=${directory}` }), []);
  rmSync(directory, { recursive: true, force: true });
});
