// Tests when a node leaves its CPU control group. Few kernels have real-time groups, so a directory stands for them.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { leaveCpuGroup } from "../../../../runtime/os/processes/cpu-group.ts";

const GROUPS = "3:cpuset:/other\n2:cpu,cpuacct:/slice/unit\n0::/\n";
const NO_BUDGET = { "slice/unit/cpu.rt_runtime_us": "0", "slice/unit/cpu.cfs_quota_us": "-1" };

for (const [situation, files, leaves] of [
  ["without a real-time budget", NO_BUDGET, true],
  ["with a budget", { "slice/unit/cpu.rt_runtime_us": "1000" }, false],
  ["below a quota", { ...NO_BUDGET, "slice/cpu.cfs_quota_us": "50000" }, false],
  ["on a kernel without real-time groups", {}, false],
] as const) {
  test(`a group ${situation} is ${leaves ? "left" : "kept"}`, (t) => {
    const hierarchy = mkdtempSync(join(tmpdir(), "systole-cpu-"));
    t.after(() => rmSync(hierarchy, { recursive: true }));
    mkdirSync(join(hierarchy, "slice/unit"), { recursive: true });
    for (const [path, text] of Object.entries(files)) writeFileSync(join(hierarchy, path), `${text}\n`);

    assert.equal(leaveCpuGroup(GROUPS, hierarchy), leaves);
    assert.equal(existsSync(join(hierarchy, "cgroup.procs")), leaves);
  });
}
