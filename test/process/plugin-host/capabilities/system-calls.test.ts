// The system calls of `ctx.fs`, with real files, users and helpers. The hung share is a FUSE mount without a server.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { isolateForeignFiles } from "../../../../runtime/os/files/resource-files.ts";
import { grantedSystemCalls } from "../../../../runtime/plugin-host/capabilities/files/system-calls.ts";
import { createGrants } from "../../../../runtime/plugin-host/capabilities/grants.ts";
import type { Permissions } from "../../../../sdk/mod.ts";
import { eventually } from "../../../eventually.ts";
import { requires } from "../../../lab/requires.ts";

const EVERYTHING = { read: ["status /**", "content /**"], write: ["flush /**"], user: ["nobody"] };
const NOT_ROOT = process.getuid?.() !== 0 && "it needs root";

function callsWith(permissions: Permissions) {
  return grantedSystemCalls(
    createGrants("agents/x", "r", permissions, {}, () => undefined),
    new AbortController().signal,
  );
}

const calls = callsWith(EVERYTHING);

/** Creates a directory with the file `secret` and a `link` to it. Returns a function that gives paths in it. */
function prepare(t: TestContext): (name: string) => string {
  const directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "system-calls-")));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  fs.chmodSync(directory, 0o755);
  fs.writeFileSync(join(directory, "secret"), "0123456789", { mode: 0o600 });
  fs.symlinkSync("secret", join(directory, "link"));
  return (name) => join(directory, name);
}

function helperCount(): number {
  const children = fs.readFileSync(`/proc/${process.pid}/task/${process.pid}/children`, "utf8").match(/\d+/g) ?? [];
  return children.filter((pid) => fs.readFileSync(`/proc/${pid}/comm`, "utf8") === "systole-files\n").length;
}

test("the status has the inode, device and birth time that stat(1) prints", async (t) => {
  const at = prepare(t);
  const { inode, bornAtMs = 0, sizeBytes, device } = (await calls.status(at("link"))) ?? {};
  const printed = execFileSync("stat", ["-c", "%i:%W %s", at("secret")], { encoding: "utf8" });

  assert.equal(`${inode}:${Math.floor(bornAtMs / 1_000)} ${sizeBytes}\n`, printed);
  assert.equal(device, (await calls.status(at(".")))?.device);
  assert.equal((await calls.status("/dev/null"))?.specialDevice, "1:3");
  assert.equal((await calls.status(at("link"), { followLinks: false }))?.type, "symlink");
  assert.equal(await calls.status(at("missing")), undefined);
  await assert.rejects(calls.status(at("secret/below")), { systemCode: "ENOTDIR" });
});

test("ranges, names, sizes and real paths", async (t) => {
  const at = prepare(t);
  const text = async (position: number) =>
    new TextDecoder().decode(await calls.readRange(at("link"), { position, length: 3 }));
  assert.deepEqual(await Promise.all([2, 8, -4, -99].map(text)), ["234", "89", "678", "012"]);

  fs.symlinkSync("far/away", at("dangling"));
  assert.equal(await calls.realPath(at("dangling/file")), at("far/away/file"));
  assert.deepEqual(await calls.listNames(at(".")), ["dangling", "link", "secret"]);

  // The directory, the file's 10 bytes, and the target names of the two links.
  assert.equal((await calls.treeSize(at(".")))?.sizeBytes, fs.statSync(at(".")).size + 10 + 6 + 8);

  execFileSync("mkfifo", [at("fifo")]);
  await assert.rejects(calls.readRange(at("fifo"), { position: 0, length: 1 }), { systemCode: "EINVAL" });
});

test("a probe sets only the access time, and names what has failed", async (t) => {
  const at = prepare(t);
  fs.utimesSync(at("secret"), 1, 1);
  const [failure] = await calls.probeWrites([at("secret"), at("missing")]);

  const { atimeMs, mtimeMs } = fs.statSync(at("secret"));
  assert.deepEqual([atimeMs > 1_000, mtimeMs], [true, 1_000]);
  assert.deepEqual(failure, { path: at("missing"), step: "touch", systemCode: "ENOENT" });
});

test("a pattern grants only its own use, and a user needs a grant too", async () => {
  const denied = { code: "permission-denied" };
  const range = { position: 0, length: 1 };
  await assert.rejects(callsWith({ read: ["/**"] }).status("/etc"), denied);
  await assert.rejects(callsWith({ read: ["status /**"] }).readRange("/etc/passwd", range), denied);
  await assert.rejects(callsWith({ read: ["status /usr/**"] }).status("/usr/../etc"), denied);
  await assert.rejects(callsWith({ write: ["flush /usr/**"] }).probeWrites(["/usr", "/etc"]), denied);
  await assert.rejects(calls.status("/etc", { user: "root" }), denied);

  const grants = createGrants("agents/x", "r", EVERYTHING, {}, () => undefined);
  for (const kind of ["read", "write"] as const) assert.equal(grants.allows({ kind, path: "/etc/passwd" }), false);
});

test("a call as a user has only that user's rights", { skip: NOT_ROOT }, async (t) => {
  const at = prepare(t);
  const asUser = { user: "nobody" };
  fs.chmodSync(at("secret"), 0o660);

  assert.deepEqual(
    [await calls.canAccess(at("link"), "write"), await calls.canAccess(at("link"), "read", asUser)],
    [true, false],
  );
  await assert.rejects(calls.readRange(at("link"), { position: 0, length: 1 }, asUser), { systemCode: "EACCES" });
  assert.equal((await calls.probeWrites([at("link")], asUser))[0]?.systemCode, "EPERM");
});

const skip = NOT_ROOT || requires("namespaces", { "/dev/fuse": "linux-image" });

test("calls on a hung share time out, pile nothing up, and delay no other", { skip }, async (t) => {
  const at = prepare(t);
  fs.mkdirSync(at("share"));
  const fuse = fs.openSync("/dev/fuse", "r+");
  const script = 'mount -ci -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 share "$0" && echo && exec sleep 600';
  const server = spawn("unshare", ["--mount", "sh", "-c", script, at("share")], {
    stdio: ["ignore", "pipe", "inherit", fuse],
  });
  t.after(() => server.kill());
  fs.closeSync(fuse);
  await once(server.stdout ?? server, "data");

  const share = `/proc/${server.pid}/root${at("share")}`;
  const timedOut = { systemCode: "ETIMEDOUT" };
  assert.equal((await calls.status(share, { cached: true }))?.type, "directory");
  const helpers = helperCount();
  for (let round = 0; round < 3; round += 1) await assert.rejects(calls.freeBytes(share, { timeoutMs: 100 }), timedOut);
  assert.ok((await calls.freeBytes("/")) > 0);
  await eventually(() => helperCount() === helpers, "the helpers that hung are gone");

  // The second probe has no timeout, so it would hang if it were made.
  await assert.rejects(calls.probeWrites([share], { timeoutMs: 100 }), timedOut);
  await assert.rejects(calls.probeWrites([share]), timedOut);

  server.kill();
  const late = await eventually(() => calls.probeWrites([share]).catch(() => undefined), "the probe has ended");
  assert.match(late[0]?.systemCode ?? "", /ECONNABORTED|ENOTCONN/);
});

// This test comes last, because `isolateForeignFiles` makes this process behave as a node for good.
test("a node looks a path up itself only on its own file systems, and for no user", { skip: NOT_ROOT }, async (t) => {
  const at = prepare(t);
  for (const name of ["own", "foreign"]) fs.symlinkSync("/proc/self", at(name));

  // /proc/self resolves to the process that makes the call: this one, or a helper.
  const isMadeHere = async (path: string, options = {}) =>
    (await calls.realPath(path, options)) === `/proc/${process.pid}`;
  const statusByHelper = await calls.status(at("link"));
  assert.equal(await isMadeHere(at("own")), false);

  const mounts = { foreignMountOf: (path: string) => (path === at("foreign") ? 1 : undefined) };
  isolateForeignFiles({ mounts, callHelper: () => assert.fail() });

  assert.equal(await isMadeHere(at("own")), true);
  assert.equal(await isMadeHere(at("own"), { user: "nobody" }), false);
  assert.equal(await isMadeHere(at("foreign")), false);
  assert.equal(await isMadeHere("/proc/self"), false);
  assert.deepEqual(await calls.status(at("link")), statusByHelper);
  assert.equal(await calls.status(at("missing")), undefined);
});
