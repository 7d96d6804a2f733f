// The manual and the changelog agree with package.json, and with the releases that the upgrade tests run.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FEATURE_LEVEL, MIN_MEMBER_LEVEL, PREVIOUS_RELEASE } from "../../runtime/kernel/release.ts";
import { releaseVersion } from "../../runtime/os/version.ts";
import { RELEASES } from "../releases.ts";
import { ROOT } from "./pages.ts";

const read = (path: string) => readFileSync(join(ROOT, path), "utf8");

test("the table of releases lists the earlier ones and this one", () => {
  assert.deepEqual(read("docs/operate/upgrade.md").match(/^\| \d+\.\d+\.\d+ .*/gm), [
    ...RELEASES.map(({ version, commit, featureLevel }) => `| ${version} | ${commit.slice(0, 7)} | ${featureLevel} |`),
    `| ${releaseVersion()} | See \`systole --version\` | ${FEATURE_LEVEL} |`,
  ]);
});

test("the previous release is the oldest that can be a member", () => {
  const { version, featureLevel } = RELEASES.at(-1) ?? assert.fail();
  assert.deepEqual([PREVIOUS_RELEASE, MIN_MEMBER_LEVEL], [version, featureLevel]);
});

test("this release has a new version, which the changelog and the lock file name", () => {
  assert.ok(RELEASES.every(({ version }) => version !== releaseVersion()));
  assert.equal(/^## (\S+)/m.exec(read("CHANGELOG.md"))?.[1], releaseVersion());
  assert.equal(JSON.parse(read("package-lock.json")).version, releaseVersion());
});

test("the manual installs the packages of this release", () => {
  for (const page of ["start/install", "start/setup", "start/tutorial", "operate/upgrade", "topics/pacemaker-tools"]) {
    const versions = read(`docs/${page}.md`).match(/(?<=\.\/systole[a-z_-]+)\d+\.\d+\.\d+/g);
    assert.deepEqual(new Set(versions), new Set([releaseVersion()]), page);
  }
});
