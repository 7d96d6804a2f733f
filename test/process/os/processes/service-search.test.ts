// What a search reads when the machine has many processes of other services.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs, { existsSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { type TestContext, test } from "node:test";
import { findService, TOKEN_NAME } from "../../../../runtime/os/processes/service-search.ts";
import { eventually } from "../../../eventually.ts";

const skip = existsSync("/proc/sys/kernel/ns_last_pid") ? false : "not on this kernel: ns_last_pid";

function startService(t: TestContext, name: string) {
  const token = `${name}${process.pid}`;
  const child = spawn("sleep", ["1000"], { env: { ...process.env, [TOKEN_NAME]: token }, stdio: "ignore" });
  t.after(() => child.kill("SIGKILL"));
  return { token, pid: child.pid };
}

test("a search skips what the last one has ruled out, and misses nothing", { skip }, async (t) => {
  const other = startService(t, "other");
  const opens = t.mock.method(fs, "openSync").mock;
  syncBuiltinESMExports();
  const readsOther = async (): Promise<boolean> => {
    opens.resetCalls();
    await findService({ token: "absent" });
    return opens.calls.some(({ arguments: [path] }) => `${path}`.startsWith(`/proc/${other.pid}/`));
  };

  assert.ok(await readsOther());
  // A burst of forks elsewhere makes it read everything.
  await eventually(async () => !(await readsOther()), "a search that skips the other service");

  for (const { token, pid } of [startService(t, "new"), other]) assert.equal((await findService({ token }))?.pid, pid);
});
