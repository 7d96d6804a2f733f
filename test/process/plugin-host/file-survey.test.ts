// Tests file surveys: the lists of a resource's files, with states and digests, by which nodes are compared. Covers
// real files, and the files of a systemd unit.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import {
  type FilesRequest,
  MAX_SURVEYED_FILES,
  type SurveyedFile,
  type SurveyedFiles,
} from "../../../runtime/model/records/preflight/survey.ts";
import { useForklessSpawn } from "../../../runtime/os/programs/spawn.ts";
import { WHOLE_FILE_BYTES } from "../../../runtime/plugin-host/survey/digest.ts";
import { MAX_LISTED_FILES, MAX_TREE_ENTRIES } from "../../../runtime/plugin-host/survey/examiner.ts";
import { surveyFiles } from "../../../runtime/plugin-host/survey/files.ts";
import { checkUnitFiles, unitFiles } from "../../../runtime/plugin-host/survey/units.ts";
import type { CheckedPath } from "../../../runtime/plugin-host/types.ts";
import { requires } from "../../lab/requires.ts";

const REQUEST: FilesRequest = { key: "key", added: [], ignored: [], mountPoints: [], skipsData: true };

/**
 * Creates these files in a new directory, whose path replaces ROOT in them. `declared` is a path as an agent declares
 * it. `survey` runs for the user nobody; the request's `added` has the paths that an administrator declares.
 */
function site(t: TestContext, files: Record<string, string>) {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "systole-files-")));
  t.after(() => rmSync(root, { recursive: true }));
  const at = (name: string) => join(root, name);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text.replaceAll("ROOT", root));
  }
  execFileSync("chmod", ["-R", "755", root]);

  const declared = (name: string, kind: CheckedPath["kind"] = "content") => ({
    kind,
    path: at(name),
    realPath: at(name),
  });
  const survey = async (paths: CheckedPath[], request: Partial<FilesRequest> = {}, signal = t.signal) => {
    const found = await surveyFiles({ ...REQUEST, ...request }, { paths, problems: [], user: "nobody" }, signal);
    assert.ok(found);
    const states = Object.fromEntries(found.entries.map(({ path, state }) => [relative(root, path), state]));
    return { ...found, states, digests: found.entries.flatMap(({ digest }) => digest ?? []) };
  };
  return { at, declared, survey };
}

const pages = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, index) => [`www/${index}`, "x"]));

test("a file is present, missing, empty, or unreadable for the service's user", async (t) => {
  const { at, declared, survey } = site(t, { fine: "x", empty: "", locked: "x", "closed/file": "x", program: "x" });
  chmodSync(at("locked"), 0o600);
  chmodSync(at("closed"), 0o700);
  chmodSync(at("program"), 0o644);
  symlinkSync("loop", at("loop"));
  execFileSync("mkfifo", ["-m", "644", at("fifo")]);

  const expected = {
    fine: "present",
    fifo: "present",
    empty: "empty",
    gone: "missing",
    loop: "missing",
    locked: "unreadable",
    "closed/file": "unreadable",
  };
  const paths = Object.keys(expected).map((name) => declared(name));
  const { states } = await survey([...paths, declared("program", "programs"), declared("extra", "optional")]);
  assert.deepEqual(states, { ...expected, program: "unreadable" });
});

test("a digest depends on the key, the path and the content, also with a remembered hash", async (t) => {
  const { at, declared, survey } = site(t, { a: "same", b: "same" });
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 60_000 });
  const first = await survey([declared("a"), declared("b")]);
  assert.deepEqual(await survey([declared("a"), declared("b")]), first);

  const rekeyed = await survey([declared("a")], { key: "other" });
  writeFileSync(at("a"), "edited");
  const edited = await survey([declared("a")]);
  assert.equal(new Set([first, rekeyed, edited].flatMap(({ digests }) => digests)).size, 4);
  assert.notEqual(rekeyed.keyId, first.keyId);
  assert.deepEqual((await survey([declared("a", "individual")])).digests, []);
});

test("outside the agent's permission, only what everybody may read is read", async (t) => {
  const { at, declared, survey } = site(t, { "private/key": "x", "www/page": "x" });
  chmodSync(at("private"), 0o700);
  symlinkSync("../private/key", at("www/link"));

  const hidden = await survey([{ ...declared(""), isRestricted: true }]);
  assert.deepEqual([Object.keys(hidden.states), hidden.digests.length], [["", "www/link", "www/page"], 1]);
  assert.deepEqual([hidden.extras?.[0]?.state, hidden.entries[1]?.isUnread], ["unknown", true]);
  assert.equal((await survey([declared("www")])).digests.length, 1);
  assert.equal((await survey([], { added: [at("private")] })).digests.length, 1);
});

test("leftovers, ignored paths and the file systems of resources are no entries", async (t) => {
  const { at, declared, survey } = site(t, {
    "a/page": "x",
    "page.bak": "x",
    "uploads/1": "x",
    "disk/1": "x",
    "disk/2": "x",
  });
  const paths = ["", "disk/1", "uploads/1"].map((name) => declared(name));

  const { states } = await survey(paths, { ignored: [at("uploads")], mountPoints: [at("disk")] });
  assert.deepEqual(states, { "": "present", "a/page": "present", "disk/1": "unknown" });
});

test("a directory names its files only if the administrator declares it, and never its copies", async (t) => {
  const { at, declared, survey } = site(t, { "a.conf": "x", "a.conf.2026-03-01": "x", "b.conf": "x", "c.log": "x" });
  const named = ({ entries, extras = [] }: SurveyedFiles) =>
    [...entries, ...extras].flatMap(({ path, isUnnamed }) => (isUnnamed ? [] : relative(at(""), path)));

  assert.deepEqual(named(await survey([declared("a.conf"), declared("")])), ["", "a.conf"]);
  assert.deepEqual(named(await survey([declared("")], { added: [at("")] })), ["", "a.conf", "b.conf"]);
});

test("whatever is in a directory is listed, with its name as bytes", async (t) => {
  const { at, survey } = site(t, { "www/page": "x", "www/a\nb": "x", "www/.git/HEAD": "x", "other/1": "x" });
  const latin1 = (name: string) => Buffer.from(at(name), "latin1");
  mkdirSync(latin1("www/\xe8"));
  for (const name of ["www/\xe9", "www/\xe8/1"]) writeFileSync(latin1(name), "x");
  execFileSync("mkfifo", [at("www/fifo")]);
  symlinkSync("../other", at("www/link"));

  const { entries, extras = [] } = await survey([], { added: [at("www")] });
  const isRead = ({ digest, fullDigest }: SurveyedFile) => (digest ?? fullDigest) !== undefined;
  assert.deepEqual(Object.fromEntries(extras.map((file) => [relative(at("www"), file.path), isRead(file)])), {
    ".git": false,
    "\\xe8/1": true,
    "\\xe9": true,
    "a\\x0ab": true,
    fifo: true,
  });
  assert.deepEqual(
    entries.flatMap(({ path, isUnread }) => (isUnread ? path : [])),
    [at("www/link")],
  );
});

test("the middle of a large file counts", async (t) => {
  const { at, declared, survey } = site(t, {});
  const digestWith = async (byte: number) => {
    writeFileSync(at("large"), Buffer.alloc(WHOLE_FILE_BYTES + 1).fill(byte, 1e6, 1e6 + 1));
    return (await survey([declared("large")])).entries[0]?.fullDigest;
  };
  assert.notEqual(await digestWith(1), await digestWith(2));
});

test("a survey tells which directories are private, and what a user and a device stand for", async (t) => {
  const { at, declared, survey } = site(t, { "keys/deep/key": "x", page: "x" });
  chmodSync(at("keys"), 0o711);
  const { privateDirectories, identities } = await survey([declared("")]);
  assert.deepEqual(privateDirectories, [at("keys")]);
  assert.equal(identities?.[0]?.id, execFileSync("id", ["-u", "nobody"], { encoding: "utf8" }).trim());

  const call = { mount: { directory: "/mnt", device: at("disk") } };
  const deviceId = async () =>
    (await surveyFiles(REQUEST, { paths: [], problems: [] }, t.signal, call))?.identities?.[0]?.id;
  const formatted = () => {
    execFileSync("/sbin/mkswap", [at("disk")], { stdio: "ignore" });
    return deviceId();
  };
  assert.equal(await deviceId(), undefined);
  writeFileSync(at("disk"), Buffer.alloc(1 << 20));
  assert.equal(await deviceId(), "");
  assert.notEqual(await formatted(), await formatted());
});

test("a large directory is summarised", async (t) => {
  const { at, declared, survey } = site(t, pages(MAX_LISTED_FILES + 1));
  const before = await survey([declared("www")]);
  writeFileSync(at("www/7"), "");
  const after = await survey([declared("www")]);

  const counts = [...before.entries, ...after.entries].map(({ summary }) => summary?.present);
  assert.deepEqual(counts, [MAX_LISTED_FILES + 1, MAX_LISTED_FILES]);
  assert.notDeepEqual(after.digests, before.digests);
});

test("at a limit, the list says that it is incomplete", async (t) => {
  const files = pages(MAX_TREE_ENTRIES + 1);
  const { declared, survey } = site(t, files);
  const tree = await survey([declared("www")]);
  const late = await survey([declared("www/1")], {}, AbortSignal.abort());
  const many = await survey(Object.keys(files).map((name) => declared(name)));

  assert.deepEqual([tree.states, late.states], [{ www: "unknown" }, { "www/1": "unknown" }]);
  assert.equal(many.entries.length, MAX_SURVEYED_FILES);
  assert.ok(tree.incomplete && late.incomplete && many.incomplete);
});

test("a unit has the files that it names and that its settings mention, and needs its program", async (t) => {
  const { at, declared, survey } = site(t, {
    unit: "LoadCredential=token:ROOT/token",
    env: 'OPTIONS="-c ROOT/main.conf"',
    "main.conf": "key ROOT/key.pem\n# key ROOT/old.pem\ndata ROOT/data",
    app: "#!/bin/sh\n",
  });
  const stdout = `Id=shop.service
FragmentPath=ROOT/unit
DropInPaths=/run/systemd/system/shop.service.d/50-systole.conf
WorkingDirectory=ROOT
EnvironmentFiles=ROOT/env (ignore_errors=no)
ExecStartPre={ path=ROOT/hook ; argv[]=ROOT/hook ; ignore_errors=yes ; pid=0 }
ExecStart={ path=ROOT/app ; argv[]=ROOT/app shop.py $OPTIONS --log=ROOT/shop.log ; ignore_errors=no ; pid=0 }`;
  const shown = { code: 0, stderr: "", stdout: stdout.replaceAll("ROOT", at("")) };

  const named = (await unitFiles(shown)).files.map(({ path }) => path).filter((path) => !/^\/(etc|usr)\//.test(path));
  assert.deepEqual(named, ["hook", "app", "unit", "token", "env", "shop.py", "main.conf", "key.pem"].map(at));
  assert.ok((await survey([declared("app", "programs")])).entries.some(({ path }) => path.endsWith("/sh")));
  assert.equal(await checkUnitFiles(shown), "ready");

  writeFileSync(at("cart.py"), "pass");
  writeFileSync(at("shop.py"), "import cart");
  assert.ok((await unitFiles(shown)).files.some(({ path, isUnnamed }) => path === at("cart.py") && !isUnnamed));

  mkdirSync(at("conf.d"));
  for (const name of ["old.py", "near.pem", "conf.d/a.conf", "conf.d/a.conf.1"]) writeFileSync(at(name), "x");
  writeFileSync(at("main.conf"), `key near.pem\ninclude ${at("conf.d")}/*.conf`);
  const { files } = await unitFiles(shown);

  // True for a file that was only found in a directory, false if the unit's files name it, undefined if it is left out.
  const naming = (name: string) => files.find(({ path }) => path === at(name))?.isUnnamed;
  assert.deepEqual(["old.py", "near.pem", "conf.d/a.conf", "conf.d/a.conf.1"].map(naming), [
    true,
    false,
    false,
    undefined,
  ]);

  const checkWith = (lines: string) => checkUnitFiles({ ...shown, stdout: `${lines}\n${shown.stdout}` });
  assert.equal((await checkWith("User=no-such-user")).cause, "local");
  assert.equal((await checkWith("Group=no-such-group")).cause, "local");
  assert.equal(await checkWith("User=no-such-user\nDynamicUser=yes"), "ready");

  const lacking = async () => Reflect.get(Object(await checkUnitFiles(shown)), "path");
  rmSync(at("env"));
  assert.equal(await lacking(), at("env"));
  chmodSync(at("app"), 0o644);
  assert.equal(await lacking(), at("app"));
});

test("a file whose owner cannot be looked up is not examined", { skip: requires("root") }, async (t) => {
  const { at, declared, survey } = site(t, { nameless: "x", user: "x", group: "x", "tree/file": "x" });
  // Each lookup is cached, so each file has an id of its own. None of them has a name.
  chownSync(at("nameless"), 54_321, 54_321);
  chownSync(at("user"), 54_322, 0);
  chownSync(at("group"), 0, 54_323);
  chownSync(at("tree/file"), 54_324, 0);
  assert.equal((await survey([declared("nameless")])).entries[0]?.access, "0755 uid 54321:gid 54321");

  t.after(() => useForklessSpawn(undefined));
  useForklessSpawn(() => {
    throw Object.assign(new Error("refused"), { code: "EAGAIN" });
  });
  const { states, incomplete } = await survey(["user", "group", "tree"].map((name) => declared(name)));
  assert.deepEqual(states, { user: "unknown", group: "unknown", tree: "unknown" });
  assert.ok(incomplete);
});
