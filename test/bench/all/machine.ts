// The machine of a run: whether it can run every benchmark, whether it is idle, and its description.

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { arch, availableParallelism, cpus, release, totalmem } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { requires } from "../../lab/requires.ts";
import { chromiumMissing } from "../../process/web/browser.ts";
import { PROGRAMS } from "./steps.ts";

export const PROJECT = join(import.meta.dirname, "../../..");

/** Of all cores together. */
const MAX_BUSY_SHARE = 0.1;
const SAMPLE_MS = 1_000;

/** What the benchmarks need and do not find, or false. */
export function machineMissing(): string | false {
  return requires("namespaces", "../shared/lab", PROGRAMS) || chromiumMissing;
}

function cpuTicks(): { readonly idle: number; readonly all: number } {
  const times = cpus().map(({ times }) => times);
  return {
    idle: times.reduce((sum, { idle }) => sum + idle, 0),
    all: times.flatMap((one) => Object.values(one)).reduce((sum, ticks) => sum + ticks, 0),
  };
}

/** Resolves with false once the machine has been idle for one of so many seconds, or else with its load. */
export async function machineBusy(seconds: number): Promise<string | false> {
  let share = 1;
  for (let sample = 0; sample < seconds && share > MAX_BUSY_SHARE; sample += 1) {
    const before = cpuTicks();
    await wait(SAMPLE_MS);
    const after = cpuTicks();
    share = 1 - (after.idle - before.idle) / (after.all - before.all);
  }
  return share > MAX_BUSY_SHARE && `its cores are ${(100 * share).toFixed(0)} % busy`;
}

export function describeCommit(): string {
  const git = (...args: readonly string[]) => execFileSync("git", args, { cwd: PROJECT, encoding: "utf8" }).trim();
  return `${git("rev-parse", "--short", "HEAD")}${git("status", "--porcelain") === "" ? "" : " with changes"}`;
}

export function describeMachine(shippedNodeVersion: string): string {
  const releaseFile = existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : "";
  const system = /^PRETTY_NAME="(.*)"$/m.exec(releaseFile)?.[1] ?? "Linux";
  const versionOf = (program: string, flag: string) =>
    /\d+(\.\d+)+/.exec(execFileSync(program, [flag], { encoding: "utf8" }))?.[0];
  return [
    `Machine: ${availableParallelism()} cores (${cpus()[0]?.model}, ${arch()}), ${(totalmem() / 2 ** 30).toFixed(1)} GiB, ${system}, kernel ${release()}`,
    `Node.js: ${process.versions.node}; the package ships ${shippedNodeVersion}`,
    `Peers: Pacemaker ${versionOf("pacemakerd", "--version")}, Corosync ${versionOf("corosync", "-v")}`,
  ].join("\n");
}
