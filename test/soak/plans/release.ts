// The scheduler of the last release, loaded from the history into this process.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { schedule } from "../../../runtime/services/scheduler/mod.ts";
import { LATEST_RELEASE } from "../../releases.ts";

const ROOT = join(import.meta.dirname, "../../..");

export async function releasedScheduler(): Promise<typeof schedule> {
  const directory = mkdtempSync(join(tmpdir(), "systole-plans-"));
  try {
    const archive = join(directory, "source.tar");
    execFileSync("git", ["archive", "--output", archive, LATEST_RELEASE, "package.json", "runtime", "sdk"], {
      cwd: ROOT,
    });
    execFileSync("tar", ["-xf", archive, "-C", directory]);
    symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
    return (await import(join(directory, "runtime/services/scheduler/schedule.ts"))).schedule;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
