// Tests that the lines of agents hold up no call while their disk hangs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isolateForeignFiles } from "../../../../runtime/os/files/resource-files.ts";
import { OutputAppender } from "../../../../runtime/plugin-host/capabilities/output-appender.ts";

test("a disk that hangs gets one call, and is waited for at most once", async (t) => {
  const alive = setInterval(() => undefined, 1_000);
  t.after(() => clearInterval(alive));
  let calls = 0;
  const callHelper = () => new Promise<never>(() => (calls += 1));

  // Send every file call to a helper that never responds.
  isolateForeignFiles({ mounts: { foreignMountOf: () => 1 }, callHelper });

  const appender = new OutputAppender("/hung");
  for (const instance of ["web", "db", "web"]) appender.append(instance, "line\n");
  await appender.flush("web");
  await appender.flush("web");

  appender.append("db", "line\n");
  assert.equal(await Promise.race([appender.flush("db").then(() => "at once"), nextTurn("later")]), "at once");
  assert.equal(calls, 1);
});
