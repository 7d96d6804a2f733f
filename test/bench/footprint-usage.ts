// Measures what a cluster manager uses on a machine over some time, by process and thread.
//
// The totals are from `perf stat`. /proc lacks the context switches of processes that have ended, and the CPU time of
// those that nobody has waited for, as in a sandbox that is killed.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { promisify } from "node:util";
import { type Memory, memoryOf } from "./footprint-memory.ts";
import { processTree, threadMs, unlessEnded } from "./processes.ts";

/** A process that lives this long is no agent. `perf` fails if it is given one that has ended. */
const LASTING_MS = 5_000;

export interface Machine {
  readonly name: string;
  /** All processes of the machine descend from it. */
  readonly initPid: number;
  /** Names of processes that are not counted. */
  readonly foreignPrograms: readonly string[];
}

export interface Usage extends Partial<Memory> {
  readonly cpuMsPerSecond?: number;
  readonly wakeUpsPerSecond?: number;
}

interface NamedUsage {
  readonly name: string;
  readonly usage: Usage;
}

export interface NodeUsage {
  /** Processes that ran all the time. */
  readonly processes: readonly (NamedUsage & { readonly threads: readonly NamedUsage[] })[];
  /** The rest of the total: above all, agents. */
  readonly ended: Usage;
  readonly total: Usage;
}

interface ThreadSample {
  readonly name: string;
  readonly cpuMs: number;
  readonly switches: number;
}

interface ProcessSample {
  readonly name: string;
  readonly threads: ReadonlyMap<string, ThreadSample>;
}

function sampleThread(pid: number, thread: string): ThreadSample {
  const status = readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8");
  const counts = [...status.matchAll(/^(?:non)?voluntary_ctxt_switches:\s+(\d+)$/gm)];
  const switches = counts.reduce((sum, [, count]) => sum + Number(count), 0);
  return { name: /^Name:\s+(.*)$/m.exec(status)?.[1] ?? "", cpuMs: threadMs(pid, thread), switches };
}

function sampleProcess(pid: number): ProcessSample {
  const threads = new Map<string, ThreadSample>();
  for (const thread of readdirSync(`/proc/${pid}/task`))
    unlessEnded(() => threads.set(thread, sampleThread(pid, thread)));
  // The kernel truncates the name of a process, and nginx rewrites its command line to "nginx: master process".
  const [program = ""] = readFileSync(`/proc/${pid}/cmdline`, "utf8").split(/[\0:]/, 1);
  return { name: basename(program), threads };
}

function sampleMachine({ initPid, foreignPrograms }: Machine): Map<number, ProcessSample> {
  const samples = new Map<number, ProcessSample>();
  for (const pid of processTree(initPid).slice(1)) {
    const sample = unlessEnded(() => sampleProcess(pid));
    if (sample !== undefined && !foreignPrograms.includes(sample.name)) samples.set(pid, sample);
  }
  return samples;
}

/** Waits, and counts the activity of these processes and of all that they start meanwhile. */
async function countActivity(pids: readonly number[], seconds: number) {
  const args = ["stat", "-x,", "-e", "task-clock,context-switches", "-p", pids.join(), "--", "sleep", `${seconds}`];
  const { stderr } = await promisify(execFile)("perf", args, { env: { ...process.env, LC_ALL: "C" } });

  const perSecond = (unit: string, event: string): number => {
    const count = new RegExp(`^([\\d.]+),${unit},${event}`, "m").exec(stderr)?.[1];
    assert.ok(count !== undefined, `perf has not counted ${event}: ${stderr}`);
    return Number(count) / seconds;
  };
  return { cpuMsPerSecond: perSecond("msec", "task-clock"), wakeUpsPerSecond: perSecond("", "context-switches") };
}

function sumOf(usages: readonly Usage[], key: keyof Usage): number {
  return usages.reduce((sum, usage) => sum + (usage[key] ?? 0), 0);
}

function activityOf(usages: readonly Usage[]): Required<Omit<Usage, keyof Memory>> {
  return { cpuMsPerSecond: sumOf(usages, "cpuMsPerSecond"), wakeUpsPerSecond: sumOf(usages, "wakeUpsPerSecond") };
}

/** In the order of their creation. Threads that never woke up are left out. */
function threadsBetween(before: ProcessSample, after: ProcessSample, seconds: number): NamedUsage[] {
  return [...after.threads].flatMap(([id, { name, cpuMs, switches }], at) => {
    const earlier = before.threads.get(id) ?? { cpuMs: 0, switches: 0 };
    const usage = {
      cpuMsPerSecond: (cpuMs - earlier.cpuMs) / seconds,
      wakeUpsPerSecond: (switches - earlier.switches) / seconds,
    };
    return switches === earlier.switches ? [] : [{ name: `thread ${at + 1}: ${name}`, usage }];
  });
}

/** Memory is left out: reading it would disturb the measurements of other machines that are still running. */
async function measureActivity(machine: Machine, seconds: number) {
  const candidates = sampleMachine(machine);
  await wait(LASTING_MS);
  const before = new Map([...sampleMachine(machine)].filter(([pid]) => candidates.has(pid)));
  const beganMs = performance.now();
  const total = await countActivity([...before.keys()], seconds);
  const elapsedSeconds = (performance.now() - beganMs) / 1_000;
  const processes = [...sampleMachine(machine)].flatMap(([pid, after]) => {
    const earlier = before.get(pid);
    if (earlier === undefined) return [];
    return [{ pid, name: after.name, threads: threadsBetween(earlier, after, elapsedSeconds) }];
  });
  return { machine, processes, total };
}

/** Measures all machines at the same time, and their memory at the end. */
export async function measureNodes(machines: readonly Machine[], seconds: number): Promise<Map<string, NodeUsage>> {
  const nodes = new Map<string, NodeUsage>();
  for (const activity of await Promise.all(machines.map((machine) => measureActivity(machine, seconds)))) {
    const memory = memoryOf(activity.processes.map(({ pid }) => pid));
    const processes = activity.processes.map(({ pid, name, threads }) => {
      return { name, threads, usage: { ...memory.get(pid), ...activityOf(threads.map(({ usage }) => usage)) } };
    });
    const usages = processes.map(({ usage }) => usage);
    // The two sources differ slightly, which can make the rest negative.
    const rest = (key: keyof typeof activity.total) => Math.max(0, activity.total[key] - sumOf(usages, key));
    const ended = { cpuMsPerSecond: rest("cpuMsPerSecond"), wakeUpsPerSecond: rest("wakeUpsPerSecond") };
    const total = {
      residentMiB: sumOf(usages, "residentMiB"),
      proportionalMiB: sumOf(usages, "proportionalMiB"),
      privateMiB: sumOf(usages, "privateMiB"),
      ...activityOf([...usages, ended]),
    };
    nodes.set(activity.machine.name, { processes, ended, total });
  }
  return nodes;
}
