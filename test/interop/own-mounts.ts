// Tests that mount run in mount, network and process namespaces of their own: nothing that they mount or kill is outside, and nothing is left. The test
// file starts itself again in there.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const INSIDE = "SYSTOLE_TEST_OWN_MOUNTS";
const NAMESPACES = ["--mount", "--propagation", "private", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const TIME_MS = 480_000;

/** Why no such namespace can be made here; undefined if it can. */
export function ownMountsMissing(): string | undefined {
  const tried = spawnSync("unshare", [...NAMESPACES, "mount", "-t", "tmpfs", "tmpfs", "/mnt"], { stdio: "ignore" });
  return tried.status === 0 ? undefined : "missing: the right to make a mount namespace, and to mount in it (root)";
}

/** Defines the tests where they may mount: in a second process, whose outcome is that of one test here. `file`: `import.meta.url`. */
export function inOwnMounts(name: string, file: string, define: () => void, skip: string | false = false): void {
  if (process.env[INSIDE] === "1") {
    define();
    return;
  }
  test(name, { skip: ownMountsMissing() ?? skip }, () => {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const words = [...NAMESPACES, process.execPath, "--import", "tsx", fileURLToPath(file)];
    const { status, stdout, stderr } = spawnSync("unshare", words, {
      encoding: "utf8",
      timeout: TIME_MS,
      killSignal: "SIGKILL",
      env: { ...env, [INSIDE]: "1" },
    });
    assert.equal(status, 0, `${stdout}${stderr}`);
  });
}
