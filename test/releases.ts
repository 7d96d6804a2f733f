// The two previous releases, built from the git history on first use and cached by commit.
// As a program, this builds both, so that the tests need no network.

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

/** The release that is too old to be a member, and the previous one, as in the table of docs/operate/upgrade.md. */
export const RELEASES = [
  { name: "ed5e587", version: "0.3.0", featureLevel: 7, commit: "ed5e587a6f9638fcb0fc8541dbd1fb6d7021c68c" },
  { name: "ab93ead", version: "0.4.0", featureLevel: 8, commit: "ab93ead3ea81490108e78b5e80118e51e6654e20" },
] as const;

export type ReleaseName = (typeof RELEASES)[number]["name"];

/** The release from which an upgrade to this build is supported. */
export const LATEST_RELEASE = RELEASES.reduce((_, release) => release).name;

const PROJECT = join(import.meta.dirname, "..");
/** It may be private: a node opens the sandbox's executable before it changes the user. */
const CACHE = resolve(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "systole/releases");
const RUNTIME_FILES = ["dist", "node_modules", "package.json"];

function commitOf(name: ReleaseName): string {
  const release = RELEASES.find((candidate) => candidate.name === name);
  if (release === undefined) throw new Error(`There is no release ${name}.`);
  return release.commit;
}

function isAvailable(name: ReleaseName): boolean {
  const commit = commitOf(name);
  return existsSync(join(CACHE, commit)) || spawnSync("git", ["cat-file", "-e", commit], { cwd: PROJECT }).status === 0;
}

/** The reason to skip a test that needs these releases, or false. */
export function releaseMissing(...names: readonly ReleaseName[]): string | false {
  const absent = names.filter((name) => !isAvailable(name));
  return absent.length > 0 && `missing: the git history with ${absent.join(", ")} (git fetch --unshallow)`;
}

function build(commit: string, tree: string): void {
  const run = (program: string, ...args: string[]) => execFileSync(program, args, { cwd: tree, stdio: "pipe" });

  run("git", "-C", PROJECT, "archive", "--output", join(tree, "source.tar"), commit);
  run("tar", "--extract", "--no-same-owner", "--file", "source.tar");

  // A build bundles development dependencies.
  const selection = ["--include=dev", "--include=optional", "--ignore-scripts"];
  run("npm", "ci", "--prefix", tree, ...selection, "--prefer-offline", "--no-audit", "--no-fund");
  // Its install script makes the binary executable.
  run("npm", "rebuild", "--prefix", tree, "deno");
  run(process.execPath, "runtime/packaging/build/main.mjs");

  for (const entry of readdirSync(tree))
    if (!RUNTIME_FILES.includes(entry)) rmSync(join(tree, entry), { recursive: true });
  run("find", "dist", "-name", "*.map", "-delete");
  // Sandboxes run as another user.
  run("chmod", "-R", "u=rwX,go=rX", ".");
}

/** A directory appears in the cache only when it is complete. */
function addToCache(commit: string, directory: string): void {
  mkdirSync(CACHE, { recursive: true });
  const tree = mkdtempSync(`${directory}.`);
  try {
    build(commit, tree);
    renameSync(tree, directory);
  } catch (error) {
    // A concurrent test file may have finished first.
    if (!existsSync(directory)) throw error;
  } finally {
    rmSync(tree, { recursive: true, force: true });
  }
}

/** The path of a release's `systole`. All tests share its files, so none may change them. */
export function releaseProgram(name: ReleaseName): string {
  const commit = commitOf(name);
  const directory = join(CACHE, commit);
  if (!existsSync(directory)) addToCache(commit, directory);
  return join(directory, "dist/systole.mjs");
}

if (process.argv[1] === import.meta.filename)
  for (const { name } of RELEASES) process.stdout.write(`${name}: ${releaseMissing(name) || releaseProgram(name)}\n`);
