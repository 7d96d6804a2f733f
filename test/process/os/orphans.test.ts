// Tests that orphaned zombies are reaped, and that Node's own children are left to Node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { reapOrphans } from "../../../runtime/os/orphans.ts";

test("only a process that was already a zombie at the previous check is reaped", () => {
  const taken: number[] = [];
  const reap = (pid: number): boolean => taken.push(pid) > 0;

  // Each check gets the result of the previous one, and the pids that are zombies at present.
  const first = reapOrphans(new Set(), [10, 11], reap);
  assert.deepEqual(taken, []);
  const second = reapOrphans(first, [11, 12], reap);
  assert.deepEqual([taken, [...second]], [[11], [12]]);
});

const CONTAINER = ["--pid", "--fork", "--mount-proc", "--kill-child"];
const possible = spawnSync("unshare", [...CONTAINER, "true"]).status === 0;

test("PID 1 of a container has no zombies", { skip: possible ? false : "missing: root (unshare --pid)" }, () => {
  const program = [process.execPath, "--import", "tsx", join(import.meta.dirname, "orphan-parent.ts")];
  const { stdout, stderr } = spawnSync("unshare", [...CONTAINER, ...program], { encoding: "utf8" });
  assert.equal(stdout, "process 1: 2 left behind, none now, own ended with 3 and 4\n", stderr);
});
