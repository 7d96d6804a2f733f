// man renders the manual pages without warnings, and each command has a page.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { manPages } from "../../runtime/cli/man-pages/manual.ts";
import { skipIfQuick } from "../runs.ts";

const pages = await manPages();

test("there is a page for each top-level command, and for both kinds of settings", () => {
  for (const name of [
    "systole.1",
    "systole-resource.1",
    "systole-cluster.1",
    "systole-simulate.1",
    "systole.json.5",
    "systole-options.7",
  ])
    assert.ok(pages.has(name), name);
  assert.match(pages.get("systole-resource.1") ?? "", /^\.B \\-\\-monitor <interval>$/m);
  assert.match(pages.get("systole.json.5") ?? "", /^\.B detectionTimeoutMs$/m);
  assert.match(pages.get("systole-options.7") ?? "", /^\.B no\\-quorum\\-policy$/m);
});

const hasMan = spawnSync("man", ["--version"]).status === 0 && spawnSync("groff", ["--version"]).status === 0;

test("man prints no warnings", { skip: skipIfQuick || (!hasMan && "man or groff is not installed") }, (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-man-"));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of pages) {
    const file = join(directory, name);
    writeFileSync(file, text);
    const { status, stdout, stderr } = spawnSync("man", ["--warnings", "-E", "UTF-8", "-l", "-Tutf8", file], {
      encoding: "utf8",
      // man's sandbox denies its helpers system calls that a preloaded library may need.
      env: { ...process.env, MANWIDTH: "80", LC_ALL: "C.UTF-8", LD_PRELOAD: "" },
    });
    assert.equal(status, 0, `${name}: ${stderr}`);
    assert.equal(stderr, "", name);
    assert.ok(stdout.length > 100, name);
  }
});
