// Compares the output of simulate's options with an installed crm_simulate, where Pacemaker 2.1 and 3.0 agree.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { systole } from "../unit/cli/fake-node.ts";
import { comparable } from "./simulation-output.ts";

const CIB = join(import.meta.dirname, "../golden/cli/files/shop.xml");
const skip =
  spawnSync("crm_simulate", ["--version"]).error === undefined
    ? false
    : "crm_simulate is not installed (Debian: pacemaker-cli-utils)";

// Pacemaker 2.1 counts injected failures in another way, and lists scores and utilization without bullets.
const OPTIONS = [
  "",
  "--show-attrs --show-failcounts",
  "--run --node-up n3 --node-fail n1 --ticket-grant hall --quorum 1",
  "--run --node-down n1 --ticket-grant hall --ticket-standby hall --ticket-activate hall --ticket-revoke hall",
  "--run --quorum 0",
  "--simulate --set-datetime 2026-12-01",
];

for (const options of OPTIONS) {
  test(`simulate ${options}`.trimEnd(), { skip }, async () => {
    const args = ["-x", CIB, ...options.split(" ").filter((word) => word !== "")];
    const reference = spawnSync("crm_simulate", args, { encoding: "utf8" });
    assert.equal(reference.status, 0, reference.stderr);
    const { code, out } = await systole(["simulate", ...args]);
    assert.deepEqual(comparable(out), comparable(reference.stdout));
    assert.equal(code, 0);
  });
}
