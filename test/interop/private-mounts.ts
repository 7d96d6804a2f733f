// Runs tests in private mount, network and PID namespaces, so that their mounts and kills cannot affect the host or leave anything behind. The test file
// re-executes itself inside.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const INSIDE = "SYSTOLE_TEST_OWN_MOUNTS";
const NAMESPACES = ["--mount", "--propagation", "private", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const TIME_MS = 480_000;

/** The reason why such namespaces are unavailable, or undefined. */
export function privateMountsMissing(): string | undefined {
  const tried = spawnSync("unshare", [...NAMESPACES, "mount", "-t", "tmpfs", "tmpfs", "/mnt"], { stdio: "ignore" });
  return tried.status === 0 ? undefined : "missing: the right to make a mount namespace, and to mount in it (root)";
}

/** Runs the tests in a child process inside the namespaces, reported here as one test. */
export function inPrivateMounts(name: string, define: () => void, skip: string | false = false): void {
  if (process.env[INSIDE] === "1") {
    define();
    return;
  }
  test(name, { skip: privateMountsMissing() ?? skip }, () => {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const args = [...NAMESPACES, process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    const { status, stdout, stderr } = spawnSync("unshare", args, {
      encoding: "utf8",
      timeout: TIME_MS,
      killSignal: "SIGKILL",
      env: { ...env, [INSIDE]: "1" },
    });
    assert.equal(status, 0, `${stdout}${stderr}`);
  });
}
