// What a node finds out about real files, and about those of a unit.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { type FilesRequest, MAX_SURVEYED_FILES } from "../../../runtime/model/records/preflight/survey.ts";
import { MAX_LISTED_FILES, MAX_TREE_ENTRIES } from "../../../runtime/plugin-host/survey/examiner.ts";
import { surveyFiles } from "../../../runtime/plugin-host/survey/files.ts";
import { checkUnitFiles, unitFiles } from "../../../runtime/plugin-host/survey/units.ts";
import type { CheckedPath } from "../../../runtime/plugin-host/types.ts";

const REQUEST: FilesRequest = { key: "key", added: [], ignored: [], mountPoints: [], skipsData: true };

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
  assert.equal((await survey([declared("www")])).digests.length, 1);
  assert.equal((await survey([], { added: [at("private")] })).digests.length, 1);
});

test("leftovers, ignored paths and the file systems of resources are left out", async (t) => {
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

  const named = (await unitFiles(shown)).map(({ path }) => path).filter((path) => !/^\/(etc|usr)\//.test(path));
  assert.deepEqual(named, ["hook", "app", "unit", "token", "env", "shop.py", "main.conf", "key.pem"].map(at));
  assert.ok((await survey([declared("app", "programs")])).entries.some(({ path }) => path.endsWith("/sh")));
  assert.equal(await checkUnitFiles(shown), "ready");

  writeFileSync(at("cart.py"), "pass");
  writeFileSync(at("shop.py"), "import cart");
  assert.ok((await unitFiles(shown)).some(({ path }) => path === at("cart.py")));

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
