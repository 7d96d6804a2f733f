// Tests the control groups of operations, below a real group that stands in for the node's unit.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync } from "node:fs";
import { basename, join } from "node:path";
import { after, before, describe, test } from "node:test";
import {
  allGroups,
  isPopulated,
  killMembers,
  membersOf,
  removeGroup,
  useControlGroups,
} from "../../../../runtime/os/processes/control-groups.ts";
import { killUntilGone } from "../../../../runtime/os/processes/kill-all.ts";
import { asOperation, operationTracking } from "../../../../runtime/os/processes/operation-groups.ts";
import { type RunContext, runTool } from "../../../../runtime/os/programs/run.ts";
import { eventually } from "../../../eventually.ts";
import { cgroupRoot, requires } from "../../../lab/requires.ts";

const run = (command: readonly string[], context: Partial<RunContext> = {}, env = {}) =>
  runTool(command, { timeoutMs: 60_000, allowFailure: true, env }, { forResource: "app", ...context });

describe("the control group of an operation", { skip: requires("cgroups", { bash: "bash" }) }, () => {
  let unitGroup = "";
  before(() => {
    unitGroup = mkdtempSync(join(cgroupRoot() ?? "", "systole-test-"));
    useControlGroups(unitGroup);
  });
  after(async () => {
    await killUntilGone(() => membersOf(unitGroup));
    await eventually(() => !isPopulated(unitGroup), "the group is empty");
    removeGroup(unitGroup);
  });

  test("holds its programs, but no monitor", async () => {
    const isInGroup = async (context?: Partial<RunContext>) =>
      (await run(["cat", "/proc/self/cgroup"], context)).stdout.includes(`${basename(unitGroup)}/services/operation-`);

    assert.equal(await asOperation("app", () => isInGroup()), true);
    assert.equal(await asOperation("app", () => isInGroup({ isMonitor: true })), false);
    assert.equal(await isInGroup(), false);
    assert.deepEqual(allGroups(), []);
  });

  test("does not cost a program the variables whose names a shell rejects", async () => {
    const { stdout } = await asOperation("app", () => run(["env"], {}, { "node.name": "n1" }));
    assert.match(stdout, /^node\.name=n1$/m);
  });

  test("runs no program once it is removed", async () => {
    const { code, stdout } = await asOperation("app", () => {
      removeGroup(operationTracking("app")?.group ?? "");
      return run(["echo", "started"]);
    });
    assert.deepEqual([code, stdout], [126, ""]);
  });

  test("keeps what a finished script has left, and is removed after that has ended", async () => {
    const group = await asOperation("app", async () => {
      await run(["sh", "-c", "setsid sleep 600 >/dev/null 2>&1 &"]);
      return operationTracking("app")?.group ?? "";
    });
    assert.equal(membersOf(group).length, 1);

    await asOperation("app", async () => {
      killMembers(group);
      await killUntilGone(() => membersOf(group));
      await run(["true"]);
    });
    await eventually(() => !existsSync(group), "the group is removed");
  });
});
