// Tests calls that reach a hung share without naming a file on it. The share is a FUSE mount that this process serves,
// so a call from its main thread would never return.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { callHere } from "../../../runtime/os/files/calls.ts";
import { isolateForeignFiles } from "../../../runtime/os/files/resource-files.ts";
import { connectForeign } from "../../../runtime/os/files/unix-socket.ts";
import { findProcesses } from "../../../runtime/os/processes/find.ts";
import { readMemoryFile } from "../../../runtime/os/processes/memory-files.ts";
import { findService } from "../../../runtime/os/processes/service-search.ts";
import { TOKEN_NAME } from "../../../runtime/os/processes/tokens.ts";
import { isStartingIndirectly } from "../../../runtime/os/programs/indirect-start.ts";
import { eventually } from "../../eventually.ts";
import { requires } from "../../lab/requires.ts";
import { serveStallingShare } from "../../lab/stalling-share.ts";

const skip = requires("namespaces", { "/dev/fuse": "linux-image" });

/** Replaces a changed mapping of a file. The kernel writes the page back while the process's memory is locked. */
const HANG_WITH_MEMORY_LOCKED = `
const c = require("koffi").load(null);
const map = c.func("uintptr_t mmap(uintptr_t at, size_t size, int protection, int flags, int file, long offset)");
const [READ_WRITE, SHARED, FIXED] = [3, 0x1, 0x10];
const file = require("node:fs").openSync("/mnt/file", "r+");
const at = map(0, 4096, READ_WRITE, SHARED, file, 0);
c.func("void *memset(uintptr_t at, int value, size_t size)")(at, 1, 1);
map(at, 4096, READ_WRITE, SHARED | FIXED, file, 0);`;

/** Runs a command that has the share at /mnt. */
async function startOnShare(t: TestContext, ...command: string[]) {
  const { descriptor, stalled } = serveStallingShare(t);
  const mount = 'mount -ci -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 share /mnt; echo; exec "$@" 3<&-';
  const child = spawn("unshare", ["--mount", "sh", "-ec", mount, "sh", ...command], {
    cwd: import.meta.dirname,
    stdio: ["ignore", "pipe", "inherit", descriptor],
  });
  t.after(() => child.kill("SIGKILL"));

  await once(child.stdout ?? assert.fail(), "data");
  return { pid: child.pid ?? assert.fail(), hangs: () => eventually(() => stalled() > 0, "a request hangs") };
}

test("a process that hangs with its memory locked hides no other from a search", { skip }, async (t) => {
  const { pid, hangs } = await startOnShare(t, process.execPath, "-e", HANG_WITH_MEMORY_LOCKED);
  await hangs();
  const token = `token-${process.pid}`;
  const service = spawn("sleep", ["600"], { env: { ...process.env, [TOKEN_NAME]: token } });
  t.after(() => service.kill());

  const [byToken, byMarker, isStarting] = await Promise.all([
    findService({ token }),
    findProcesses({ marker: `${TOKEN_NAME}=${token}` }),
    isStartingIndirectly(pid, "log"),
  ]);

  assert.deepEqual([byToken?.pid, ...byMarker.map((one) => one.pid)], [service.pid, service.pid]);
  assert.equal(isStarting, true);
  assert.equal(await readMemoryFile(pid, "environ"), "", "it has really hung");
});

test("a connection to a socket on a foreign file system is made, refused, or hangs alone", { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-sockets-"));
  const server = createServer((socket) => socket.end("hello")).listen(join(directory, "socket"));
  t.after(() => server.close(() => rmSync(directory, { recursive: true })));

  // Treat every path as foreign: on a file system that may hang.
  isolateForeignFiles({ mounts: { foreignMountOf: () => 1 }, callHelper: callHere });
  const { signal } = new AbortController();

  const socket = await connectForeign(join(directory, "socket"), signal);
  assert.equal(Buffer.concat(await socket.toArray()).toString(), "hello");
  await assert.rejects(connectForeign(join(directory, "none"), signal), { code: "ENOENT" });
  await assert.rejects(connectForeign(directory, signal), { code: "ECONNREFUSED" });

  const { pid, hangs } = await startOnShare(t, "sleep", "600");
  connectForeign(`/proc/${pid}/root/mnt/hangs`, signal).catch(() => {});
  await hangs();
});
