// Determines the version of a build: that of package.json, with the commit of the sources. See docs/operate/upgrade.md.

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** A fixed length, because git's own abbreviation differs between clones. */
const COMMIT_DIGITS = 7;
/** `git archive` replaces this with the commit: see .gitattributes. */
const ARCHIVED_COMMIT = "$Format:%H$";

/** Undefined if git is missing or fails. */
function git(root, ...args) {
  // In a hook, these variables may name another repository.
  const env = { ...process.env, GIT_DIR: undefined, GIT_WORK_TREE: undefined, GIT_INDEX_FILE: undefined };
  const { status, stdout } = spawnSync("git", ["--no-optional-locks", ...args], { cwd: root, env, encoding: "utf8" });
  return status === 0 ? stdout : undefined;
}

function commitOf(root, sources) {
  if (!ARCHIVED_COMMIT.startsWith("$")) return ARCHIVED_COMMIT.slice(0, COMMIT_DIGITS);

  // Without .git, git would answer for an enclosing repository.
  const head = existsSync(join(root, ".git")) ? git(root, "rev-parse", "HEAD") : undefined;
  if (head === undefined) return "unknown";

  const changes = git(root, "status", "--porcelain", "--untracked-files=normal", "--", ...sources);
  return `${head.slice(0, COMMIT_DIGITS)}${changes === "" ? "" : ".modified"}`;
}

/** `sources`: the paths in which an uncommitted change marks the build as modified. */
export function versionOf(root, sources) {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return `${version}+${commitOf(root, sources)}`;
}

/**
 * Writes the file `version`, which runtime/os/version.ts reads. No bundle contains the version, so a commit that
 * changes no source needs no new build.
 */
export function writeVersion(directory, version) {
  const file = join(directory, "version");
  if (existsSync(file) && readFileSync(file, "utf8").trim() === version) return;

  const draft = `${file}.${process.pid}`;
  writeFileSync(draft, `${version}\n`);
  renameSync(draft, file);
}
