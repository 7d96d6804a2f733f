// Tests the OOM scores of a node and its children. test/real-time/ tests the CPU priority.

import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { procText } from "../../../runtime/os/processes/proc.ts";
import { runCommand } from "../../../runtime/os/programs/run.ts";
import { raisePriority } from "../../../runtime/os/scheduling-priority.ts";

test("a command never has the node's OOM score, and the node keeps it", async (t) => {
  // A negative score needs CAP_SYS_RESOURCE, so write 900 instead of -900. Children inherit both in the same way.
  const { writeFileSync } = fs;
  t.mock.method(fs, "writeFileSync", (path: string, text: string) =>
    writeFileSync(path, text.replace(/^-900$/, "900")),
  );
  syncBuiltinESMExports();
  const initialScore = procText("self/oom_score_adj");

  const granted = raisePriority({ realTimePriority: false });
  const { stdout } = await runCommand(
    "cat",
    ["/proc/self/oom_score_adj"],
    {},
    { signal: t.signal, childEnvironment: {} },
  );

  assert.deepEqual(granted, { cpu: "ordinary", memory: true, problem: undefined });
  assert.equal(stdout, initialScore);
  assert.equal(procText("self/oom_score_adj"), "900\n");
});
