// The system calls of `ctx.fs` that change files, with real files, users and helpers.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { procText } from "../../../../runtime/os/processes/proc.ts";
import { grantedSystemCalls } from "../../../../runtime/plugin-host/capabilities/files/system-calls.ts";
import { createGrants } from "../../../../runtime/plugin-host/capabilities/grants.ts";
import { systemCallRequests } from "../../../../sdk/grants/requests.ts";
import type { SystemCalls } from "../../../../sdk/mod.ts";
import { eventually } from "../../../eventually.ts";
import { requires } from "../../../lab/requires.ts";

const skip = requires("root");
const NOBODY_ID = 65_534;
const asUser = { user: "nobody" };

/** The system calls of one operation, with everything granted. */
function operation(signal = new AbortController().signal): SystemCalls {
  return grantedSystemCalls({ check() {}, allows: () => true, isParameterHost: () => false }, signal);
}

/** Creates a directory of the user nobody. `sh` runs a script there as that user, and `at` gives paths in it. */
function prepare(t: TestContext) {
  const directory = fs.mkdtempSync(join(tmpdir(), "system-changes-"));
  t.after(() => execFileSync("rm", ["-rf", directory]));
  fs.chownSync(directory, NOBODY_ID, NOBODY_ID);
  const options = { cwd: directory, uid: NOBODY_ID, gid: NOBODY_ID, encoding: "utf8" } as const;
  const sh = (script: string) => execFileSync("sh", ["-ec", script], options).trim();
  return { sh, at: (name: string) => join(directory, name), calls: operation() };
}

function isOpeningFifo(): boolean {
  const children = procText(`${process.pid}/task/${process.pid}/children`)?.match(/\d+/g) ?? [];
  const threads = children.flatMap((pid) => fs.readdirSync(`/proc/${pid}/task`).map((id) => `${pid}/task/${id}`));
  return threads.some((thread) => /wait_for_partner|fifo_open/.test(procText(`${thread}/wchan`) ?? ""));
}

test("files are written, linked, moved and removed as the user", { skip }, async (t) => {
  const { sh, at, calls } = prepare(t);
  await calls.overwrite(at("new"), "a longer text", asUser);
  await calls.overwrite(at("new"), "text", asUser);
  await calls.createFile(at("new"), asUser);
  await calls.createFile(at("file"), asUser);
  await calls.move(at("new"), at("file"), asUser);
  await calls.hardLink(at("file"), at("hard"), asUser);
  await calls.symbolicLink("/", at("link"), asUser);
  await calls.symbolicLink(at("file"), at("link"), asUser);
  fs.chmodSync(at("file"), 0o454);
  await calls.changeMode(at("link"), { add: 0o200, remove: 0o017, ...asUser });
  await calls.copyFile(at("link"), at("copy"), asUser);

  const listing = "copy f 640 1 nobody,file f 640 2 nobody,hard f 640 2 nobody,link l 777 1 nobody";
  assert.equal(sh("find * -printf '%p %y %m %n %u\\n'").replaceAll("\n", ","), listing);
  assert.equal(sh("cat copy"), "text");
  await assert.rejects(calls.hardLink(at("file"), at("copy"), asUser), { systemCode: "EEXIST" });

  for (const name of ["link", "copy", "missing"]) await calls.unlink(at(name), asUser);
  assert.deepEqual(fs.readdirSync(at(".")), ["file", "hard"]);
});

test("a directory gets its owner and mode, and only its owner can fill it", { skip }, async (t) => {
  const { sh, at, calls } = prepare(t);
  await calls.createDirectory(at("given"), { mode: 0o775, owner: "nobody" });
  await calls.createDirectory(at("own"));
  assert.equal(sh("find given own -prune -printf '%m %u,'"), "775 nobody,700 root,");

  await assert.rejects(calls.createDirectory(at("own"), { owner: "nobody" }), { systemCode: "EEXIST" });
  await assert.rejects(calls.createDirectory(at("other"), { mode: 0o4755 }));
  await assert.rejects(calls.createFile(at("own/file"), asUser), { systemCode: "EACCES" });

  await calls.createFile(at("given/file"), asUser);
  await assert.rejects(calls.removeEmptyDirectory(at("given"), asUser), { systemCode: "ENOTEMPTY" });
  await assert.rejects(calls.symbolicLink("/", at("given"), asUser), { systemCode: "EISDIR" });
  assert.deepEqual(fs.readdirSync(at(".")), ["given", "own"]);
});

test("a tree is copied with its metadata, and removed without what its links lead to", {
  skip: requires("root", { setfacl: "acl" }),
}, async (t) => {
  const { sh, at, calls } = prepare(t);
  sh(`mkdir -p outside tree/locked; echo kept > outside/file; cd tree; ln -s ../outside link; mkfifo fifo
    echo key > locked/key; echo odd > "$(printf '\\377')"; setfacl -m u:root:r locked/key
    chmod 440 locked/key; chmod 500 locked; touch -d 2020-01-01 locked/key locked; setfacl -dm u:daemon:r ..`);
  const describe = (top: string) =>
    sh(
      `cd ${top}; find . -printf '%p %y %m %u %l %Ts\\n' | LC_ALL=C sort; getfacl . locked locked/key; cat locked/key`,
    );

  await calls.copyTree(at("tree"), at("copy"), asUser);
  assert.equal(describe("copy"), describe("tree"));
  await assert.rejects(calls.copyTree(at("outside"), at("copy"), asUser), { systemCode: "EEXIST" });

  await assert.rejects(calls.removeTree(at("copy"), asUser), { systemCode: "EACCES" });
  sh("chmod 700 copy/locked");
  for (const name of ["copy", "tree/link", "missing"]) await calls.removeTree(at(name), asUser);
  assert.equal(sh("echo *; cat outside/file"), "outside tree\nkept");
});

test("a pattern grants one call, and both paths of a pair", () => {
  const write = ["move /** -> /**/*.kept-*", "move {data}/*.new -> {data}/*", "removeTree /**/*.copy/**", "/srv/**"];
  const grants = createGrants("agents/x", "r", { write }, { data: "/a -> b" }, () => undefined);
  const allows = (name: keyof SystemCalls, ...paths: string[]) =>
    systemCallRequests(name, paths).every((request) => grants.allows(request));

  assert.ok(allows("move", "/srv/data", "/srv/deep/data.kept-1"));
  assert.ok(allows("move", "/a -> b/x.new", "/a -> b/x"));
  assert.ok(allows("removeTree", "/x.copy") && allows("removeTree", "/srv/x.copy/below/it"));
  assert.ok(!allows("move", "/srv/data", "/a -> b/x"));
  assert.ok(!allows("move", "/srv/data", "/srv/data.kept-1/below"));
  assert.ok(!allows("hardLink", "/srv/data", "/srv/data.kept-1"));
  assert.ok(!allows("removeTree", "/srv/x.copy/../data") && !allows("unlink", "/srv/x.copy"));
  assert.ok(!grants.allows({ kind: "write", path: "/x.copy/file" }));
});

test("the owner of a directory needs a grant", async () => {
  const grants = createGrants("agents/x", "r", { write: ["createDirectory /**"] }, {}, () => undefined);
  const calls = grantedSystemCalls(grants, new AbortController().signal);
  await assert.rejects(calls.createDirectory("/", { owner: "nobody" }), { code: "permission-denied" });
});

test("a change that is given up is killed, and so are those that wait for it", { skip }, async (t) => {
  const { sh, at, calls } = prepare(t);
  // Opening a FIFO for a copy blocks until it has a writer.
  sh("mkfifo fifo; echo data > file");
  const deadline = new AbortController();
  const late = operation(deadline.signal);

  const outcomes = Promise.allSettled([late.copyFile(at("fifo"), at("copy"), asUser), late.unlink(at("file"), asUser)]);
  await eventually(isOpeningFifo, "the copy hangs");
  await calls.createFile(at("other"), asUser);
  deadline.abort();
  assert.deepEqual(
    (await outcomes).map(({ status }) => status),
    ["rejected", "rejected"],
  );

  await calls.unlink(at("copy"), asUser);
  assert.throws(() => fs.openSync(at("fifo"), fs.constants.O_WRONLY | fs.constants.O_NONBLOCK), { code: "ENXIO" });
  assert.deepEqual(fs.readdirSync(at(".")), ["fifo", "file", "other"]);
});

test("a change that cannot be killed holds up later changes of its paths, and no others", {
  skip: requires("root", "namespaces", "loop devices", { "mkfs.ext4": "e2fsprogs" }),
}, async (t) => {
  const { at, calls } = prepare(t);
  const script =
    "truncate -s 8M image; mkfs.ext4 -q image; mkdir disk; mount -o loop image disk; fsfreeze -f disk; echo; read -r _ || true; fsfreeze -u disk; exec sleep 600";
  const holder = spawn("unshare", ["--mount", "sh", "-ec", script], {
    cwd: at("."),
    stdio: ["pipe", "pipe", "inherit"],
  });
  await once(holder.stdout, "data");
  const file = `/proc/${holder.pid}/root${at("disk/file")}`;
  const timedOut = { systemCode: "ETIMEDOUT" };

  try {
    await assert.rejects(operation().createFile(file, { timeoutMs: 1_000 }), timedOut);
    // Its source is missing, so it would fail at once.
    await assert.rejects(operation().copyFile(at("missing"), file, { timeoutMs: 1_000 }), timedOut);
    await calls.createFile(at("other"));
  } finally {
    holder.stdin.end();
    await calls.unlink(file).finally(() => holder.kill());
  }
});
