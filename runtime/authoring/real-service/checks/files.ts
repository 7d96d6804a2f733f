// Checks that remove the files of the service: those that its parameters name, and those that the agent has used or
// passed to a program.

import { copyFileSync, lstatSync, renameSync, rmSync, unlinkSync } from "node:fs";
import { resolve } from "node:path";
import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { plainText } from "../../../model/one-line.ts";
import { systemCode } from "../../../os/errors.ts";
import { type Bench, type Checks, violation } from "../bench.ts";
import { formatParts } from "../service.ts";

/** Files of the system itself, which are never removed. */
const SYSTEM_FILES = /^\/(proc|sys|dev|usr|bin|sbin|lib\w*)(\/|$)|^\/etc\/(mtab|fstab|passwd|group|hosts|hostname)$/;
const ASIDE = ".removed-by-conform";

export function serviceFiles({ agent, resource }: Bench): string[] {
  const words = [...Object.values(resource.values).flat().map(String), ...agent.words];
  const paths = words.flatMap((word) => /^(?:[\w-]+=)?(\/.*)$/.exec(word)?.[1] ?? []).map((path) => resolve(path));
  return [...new Set(paths)].filter((path) => !SYSTEM_FILES.test(path)).sort();
}

/**
 * Renames a file, or else copies and deletes it. Without root, an overlay cannot rename a file that has another owner
 * or group, but it can delete the file.
 */
function move(from: string, to: string): void {
  try {
    renameSync(from, to);
  } catch (error) {
    if (systemCode(error) !== "EOVERFLOW") throw error;
    copyFileSync(from, to);
    unlinkSync(from);
  }
}

/**
 * Moves a file or directory away, and returns whether it did. Programs and sockets stay: they may be the agent's only
 * way to an engine, such as a container engine. Whatever cannot be renamed stays too, such as a mount point.
 */
function moveAside(path: string): boolean {
  try {
    const facts = lstatSync(path);
    if (!facts.isDirectory() && !(facts.isFile() && (facts.mode & 0o111) === 0)) return false;
    move(path, path + ASIDE);
    return true;
  } catch {
    return false;
  }
}

/** Runs `work` while these files are moved aside. `when` describes that situation, for a message. */
export async function withoutFiles(paths: readonly string[], work: (when: string) => Promise<void>): Promise<void> {
  const removed = paths.filter(moveAside);
  if (removed.length === 0) throw new NotChecked("the agent names no file that can be removed");

  recordEvidence();
  try {
    await work(plainText(`without ${removed.join(", ")}`));
  } finally {
    for (const path of removed.toReversed()) {
      rmSync(path, { recursive: true, force: true });
      renameSync(path + ASIDE, path);
    }
  }
}

export const FILE_CHECKS: Checks = {
  "probes-without-software": async (bench) => {
    // The files are known only once the agent has used them.
    if (!bench.hasStarted) await bench.ensureRunning();
    await bench.ensureStopped();

    await withoutFiles(serviceFiles(bench), async (when) => {
      const { state, text } = await bench.resource.probe();
      if (state !== "stopped" && state !== "refused") throw violation("probes-without-software", when, text);
    });
  },

  "stop-needs-no-file": async (bench) => {
    // An ordinary stop shows which files it reads.
    await bench.parts();
    await bench.ensureStopped();
    await bench.ensureServing();

    await withoutFiles(serviceFiles(bench), async (when) => {
      const { state, text } = await bench.resource.monitor();
      const left = state === "stopped" ? await bench.service.lasting() : [];
      if (left.length > 0) throw violation("sees-what-is-left", when, `${text} beside ${formatParts(left)}`);

      await bench.stop("stop-needs-no-file", when);
    });
  },
};
