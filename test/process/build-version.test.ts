// Tests the commit that a build records, in real repositories and archives.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

const ROOT = join(import.meta.dirname, "../..");
const GIT = "git -c user.name=test -c user.email=test@example.invalid";
const skip = !existsSync(join(ROOT, ".git")) && "missing: a git checkout";

function recordedVersion(tree: string): string {
  const script = `import { versionOf, writeVersion } from "./runtime/packaging/build/version.mjs";
    writeVersion(".", versionOf(".", ["runtime", "package.json"]));`;
  execFileSync(process.execPath, ["--input-type=module", "--eval", script], { cwd: tree });
  return readFileSync(join(tree, "version"), "utf8").trim();
}

test("a build records the commit of its sources, and never that of an enclosing repository", { skip }, (t) => {
  const tree = mkdtempSync(join(tmpdir(), "systole-version-"));
  t.after(() => rmSync(tree, { recursive: true, force: true }));
  const env = { PATH: process.env["PATH"] };
  const sh = (script: string) => execFileSync("sh", ["-ec", script], { cwd: tree, env, encoding: "utf8" });
  const commit = () => sh(`git add .; ${GIT} commit --quiet --message change; git rev-parse HEAD`).slice(0, 7);

  for (const file of [".gitattributes", "runtime/packaging/build/version.mjs"])
    cpSync(join(ROOT, file), join(tree, file));
  writeFileSync(join(tree, "package.json"), '{ "version": "1.2.3" }');
  sh("git init --quiet");
  const first = commit();
  sh("touch notes.txt");
  assert.equal(recordedVersion(tree), `1.2.3+${first}`);

  sh("touch runtime/addition.ts");
  assert.equal(recordedVersion(tree), `1.2.3+${first}.modified`);

  const second = commit();
  assert.equal(recordedVersion(tree), `1.2.3+${second}`);

  sh(`git archive --prefix archive/ ${first} | tar --extract; mkdir copy; cp -r runtime package.json copy`);
  assert.equal(recordedVersion(join(tree, "archive")), `1.2.3+${first}`);
  assert.equal(recordedVersion(join(tree, "copy")), "1.2.3+unknown");
});
