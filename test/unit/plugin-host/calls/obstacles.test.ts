// Tests which reasons for an agent's failure to run count as a broken node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { hangingError } from "../../../../runtime/os/files/resource-files.ts";
import { isNodeBroken } from "../../../../runtime/plugin-host/calls/obstacles.ts";
import { failureOutcome } from "../../../../runtime/plugin-host/calls/plugin-agents.ts";

test("a node is broken if a hanging file system keeps an agent from running", async () => {
  const isBrokenBy = (error: Error) => isNodeBroken(failureOutcome(error).reason ?? "", new AbortController().signal);

  assert.equal(await isBrokenBy(hangingError()), true);
  assert.equal(await isBrokenBy(new Error("ENOENT: no such file or directory")), false);
});
