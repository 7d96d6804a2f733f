// Tests what the search for a service's processes reads in /proc, when the machine has many processes of other
// services. A service is identified by a token in its environment.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs, { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { type TestContext, test } from "node:test";
import { findService } from "../../../../runtime/os/processes/service-search.ts";
import { TOKEN_NAME } from "../../../../runtime/os/processes/tokens.ts";

const COUNTERS = ["/proc/stat", "/proc/sys/kernel/ns_last_pid"];

function startService(t: TestContext, name: string) {
  const token = `${name}${process.pid}`;
  const child = spawn("sleep", ["1000"], { env: { ...process.env, [TOKEN_NAME]: token }, stdio: "ignore" });
  t.after(() => child.kill("SIGKILL"));
  return { token, pid: child.pid };
}

/**
 * Fakes the kernel's fork counters and stops the clock, so that a busy machine does not affect the search. Records
 * which files are opened, and which directories are listed.
 */
function quietMachine(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "service-search-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const setForks = (count: number) => writeFileSync(join(directory, "stat"), `processes ${count}\n`);
  writeFileSync(join(directory, "ns_last_pid"), "1\n");
  setForks(1);

  const { openSync } = fs;
  const redirected = (path: string) => (COUNTERS.includes(path) ? join(directory, basename(path)) : path);
  const opens = t.mock.method(fs, "openSync", (path: string, flags: string) => openSync(redirected(path), flags)).mock;
  const listings = t.mock.method(fs, "readdirSync").mock;
  t.mock.method(process, "hrtime", () => [0, 0]);
  syncBuiltinESMExports();
  return { opens, listings, setForks };
}

test("a search skips what the last one has ruled out, and misses nothing", async (t) => {
  const other = startService(t, "other");
  const { opens, listings, setForks } = quietMachine(t);
  const search = async (token: string) => {
    opens.resetCalls();
    listings.resetCalls();
    const pid = (await findService({ token }))?.pid;
    const readsOther = opens.calls.some(({ arguments: [path] }) => `${path}`.startsWith(`/proc/${other.pid}/`));
    return { pid, readsOther, lists: listings.calls.some(({ arguments: [path] }) => path === "/proc") };
  };

  assert.deepEqual(await search("absent"), { pid: undefined, readsOther: true, lists: true });
  assert.deepEqual(await search(other.token), { pid: other.pid, readsOther: true, lists: false });

  const { token, pid } = startService(t, "new");
  setForks(2);
  assert.deepEqual(await search(token), { pid, readsOther: false, lists: true });

  // After so many forks, a pid may have been reused.
  setForks(100_000);
  assert.deepEqual(await search(token), { pid, readsOther: true, lists: true });
});
