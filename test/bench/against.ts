// `--against COMMIT`: runs a benchmark alternately with the nodes of an earlier commit and those of the working tree.

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROGRAM } from "../lab/cluster.ts";

const PROJECT = join(import.meta.dirname, "../..");

/** Builds the commit with the packages that are installed here. */
function build(commit: string, directory: string): string {
  const archive = join(directory, "source.tar");
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: PROJECT });
  execFileSync("tar", ["-xf", archive], { cwd: directory });
  symlinkSync(join(PROJECT, "node_modules"), join(directory, "node_modules"));
  // The path of the build script differs between commits.
  execFileSync("npm", ["run", "build", "--prefix", directory], { cwd: directory });
  return join(directory, "dist/systole.mjs");
}

/** Runs the benchmark with the given name and options against both builds. */
export function runInPairs(commit: string, pairs: number, args: readonly string[]): void {
  const directory = mkdtempSync(join(tmpdir(), "systole-against-"));
  try {
    const programs = { [commit]: build(commit, directory), "working tree": PROGRAM };
    for (let pair = 1; pair <= pairs; pair += 1) {
      // The builds take turns to go first, so that drift on the machine favours neither.
      const order = pair % 2 === 1 ? Object.entries(programs) : Object.entries(programs).reverse();
      for (const [name, program] of order) {
        process.stdout.write(`--- pair ${pair}: ${name}\n`);
        const env = { ...process.env, SYSTOLE_TEST_PROGRAM: program };
        const command = [...process.execArgv, join(import.meta.dirname, "main.ts"), ...args];
        if (spawnSync(process.execPath, command, { env, stdio: "inherit" }).status !== 0) process.exitCode = 1;
      }
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
