// Scheduling priority on a busy machine: the node's threads first, then plugins, then the programs that they run. The cluster's services run at normal
// priority.
//
// A thread that spawns a process blocks until the program is loaded, so the process starts with that thread's priority. A program passes its priority on, and
// may leave a service behind; inherited-priority.ts demotes those.

import type { ChildProcess } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { LeftoverDemoter } from "./inherited-priority.ts";
import { NO_LIMIT, nativeProblem, RESOURCE, type Scheduling, setResourceLimit, setScheduling } from "./native.ts";
import { markLeftover } from "./processes/marks.ts";
import { threadsOf } from "./processes/proc.ts";

/** A `program` is run by a plugin: it exits soon, and may leave a service behind. */
export type ProcessRole = "plugin" | "program" | "service";

/** The priority that the system has granted. */
export interface GrantedPriority {
  /** `nice`: a larger CPU share than other processes. `ordinary`: the same share. */
  readonly cpu: "real-time" | "nice" | "ordinary";
  /** Whether the OOM killer takes other processes first. */
  readonly memory: boolean;
  /** What is missing, why, and what to do; undefined if everything was granted. */
  readonly problem: string | undefined;
}

/**
 * Real-time priorities. Only programs have theirs, which is how leftovers are recognized.
 *
 * All threads of a node have the same priority, the network thread too. V8 and libuv let threads spin on one another (for the end of a garbage collection,
 * for a handle to close). If the spinning thread had the higher priority, the other would never run, and nothing else either.
 */
const PRIORITY = { node: 10, plugin: 8, program: 7 } as const;

/** Tried in order where real-time scheduling is not permitted. */
const NICE_VALUES = [-15, -10, -5];

/** Far below every service, and not -1000, which would exempt the node altogether. */
const NODE_OOM_SCORE = -900;

/** A thread that runs this long without blocking is a runaway. A node's threads block on every tick (`yieldCpu`). */
const RUNAWAY_MICROSECONDS = 30_000_000n;

/** A plugin blocks after each response. One that does not is in an endless loop, and must not starve the services. */
const RUNAWAY_PLUGIN_MICROSECONDS = 2_000_000n;

const MEMORY_PROBLEM =
  "When memory is short, the system may kill this node before other programs: it does not allow a lower oom_score_adj. Set OOMScoreAdjust=-900 in its systemd unit, or give it the capability CAP_SYS_RESOURCE.";

const ORDINARY: Scheduling = { policy: "ordinary" };

function realTime(priority: number, inherited: boolean): Scheduling {
  return { policy: "real-time", priority, inherited };
}

/** Module state, because scheduling is process-wide. */
let taken: { readonly granted: GrantedPriority; readonly nice: number; readonly oomScore: string } | undefined;

/** Undefined in the spawner: its node demotes the leftovers of both. */
let leftovers: LeftoverDemoter | undefined = new LeftoverDemoter(PRIORITY, (pid) => {
  resetPriority(pid);
  markLeftover(pid);
});

/** Raises this process's priority as far as the system allows. Call first thing in a node. */
export function raisePriority(): GrantedPriority {
  return taken?.granted ?? raiseFrom(readOomScore());
}

/** The spawner has inherited the node's OOM score, so it is told that of services. */
export function raiseSpawnerPriority(oomScore: string): void {
  leftovers = undefined;
  raiseFrom(oomScore);
}

/** The OOM score that this process had before it raised its priority. */
export function serviceOomScore(): string | undefined {
  return taken?.oomScore;
}

function raiseFrom(oomScore: string): GrantedPriority {
  const refusal = setScheduling(0, realTime(PRIORITY.node, false));
  const nice = refusal === 0 ? 0 : takeNice();
  const memory = writeOomScore("self", `${Math.min(NODE_OOM_SCORE, Number(oomScore))}`);
  const cpu = refusal === 0 ? "real-time" : nice < 0 ? "nice" : "ordinary";
  if (refusal === 0) setResourceLimit(0, RESOURCE.realTime, RUNAWAY_MICROSECONDS);
  taken = { granted: { cpu, memory, problem: problemOf(refusal, cpu, memory) }, nice, oomScore };
  maintainPriority();
  return taken.granted;
}

/** Undefined in a process that is not a node. */
export function grantedPriority(): GrantedPriority | undefined {
  return taken?.granted;
}

function problemOf(refusal: number, cpu: GrantedPriority["cpu"], memory: boolean): string | undefined {
  const problems = [cpuProblem(refusal, cpu), memory ? undefined : MEMORY_PROBLEM].filter(
    (problem) => problem !== undefined,
  );
  return problems.length === 0 ? undefined : problems.join(" ");
}

function cpuProblem(refusal: number, cpu: GrantedPriority["cpu"]): string | undefined {
  if (refusal === 0) return undefined;
  const effect =
    cpu === "nice"
      ? "This node gets a larger CPU share than other programs, but no real-time priority"
      : "This node gets no more CPU time than any other program, so a busy machine makes it slow";
  if (refusal === constants.errno.ENOSYS)
    return `${effect}: ${nativeProblem()}. Install it with its optional packages.`;
  return `${effect}: the system does not allow it real-time scheduling. Start it as root, or with the capability CAP_SYS_NICE.`;
}

/** Sets and returns the best permitted nice value; 0 if none is. */
function takeNice(): number {
  for (const nice of NICE_VALUES) {
    try {
      setPriority(nice);
      return nice;
    } catch {
      // Try the next value.
    }
  }
  return 0;
}

let threads = "";

/** Call on every tick: new threads appear now and then, some at normal priority. */
export function maintainPriority(): void {
  if (taken === undefined || taken.granted.cpu === "ordinary") return;
  const found = threadsOf("self");
  const before = threads;
  threads = found.join();
  if (threads === before) return;
  for (const thread of found) {
    if (taken.granted.cpu === "real-time") setScheduling(thread, realTime(PRIORITY.node, false));
    else trySetPriority(thread, taken.nice);
  }
}

/** Sets the name that `ps` and `top` show. Call first thing in a worker. */
export function nameThread(name: string): void {
  writeProc("thread-self/comm", name);
}

/** Starts a worker thread with the node's priority: at normal priority, loading its modules takes seconds on a busy machine. */
export function startThread<Thread>(start: () => Thread): Thread {
  if (taken?.granted.cpu !== "real-time") return start();
  setScheduling(0, realTime(PRIORITY.node, true));
  try {
    return start();
  } finally {
    setScheduling(0, realTime(PRIORITY.node, false));
  }
}

const NEVER = new Int32Array(new SharedArrayBuffer(4));
const PAUSE_MS = 0.02;

/** Blocks briefly, which resets the kernel's runaway limit for a busy thread. */
export function yieldCpu(): void {
  Atomics.wait(NEVER, 0, 0, PAUSE_MS);
}

/**
 * Spawns a process with the priority of its role: `child = startAs("program", () => spawn(…, { detached: true }))`.
 * Programs must have their own session (`detached`), which identifies their processes.
 */
export function startAs<Child extends ChildProcess>(role: ProcessRole, start: () => Child): Child {
  if (taken?.granted.cpu !== "real-time") {
    const child = start();
    // Leftovers could not be recognized here, so programs get normal priority from the start.
    if (child.pid !== undefined && role !== "plugin") resetPriority(child.pid);
    return child;
  }
  const priority = role === "plugin" ? PRIORITY.plugin : PRIORITY.program;
  setScheduling(0, realTime(priority, true));
  try {
    const child = start();
    if (child.pid === undefined) return child;
    if (role === "service") resetPriority(child.pid);
    if (role === "program") trackProgram(child.pid, new Promise((resolve) => child.once("exit", resolve)));
    if (role === "plugin") setResourceLimit(child.pid, RESOURCE.realTime, RUNAWAY_PLUGIN_MICROSECONDS);
    return child;
  } finally {
    setScheduling(0, realTime(PRIORITY.node, false));
  }
}

/** Demotes what the program leaves behind, and the program itself if it takes long. */
export function trackProgram(pid: number, exited: Promise<unknown>): void {
  if (taken?.granted.cpu === "real-time") leftovers?.track(pid, exited);
}

/** Resets a process and all its threads to normal priority. Its existing children are not affected. */
export function resetPriority(pid: number): void {
  if (taken === undefined) return;
  for (const thread of threadsOf(pid)) {
    if (taken.granted.cpu === "real-time") setScheduling(thread, ORDINARY);
    else if (taken.nice !== 0) trySetPriority(thread, 0);
  }
  if (taken.granted.cpu === "real-time") setResourceLimit(pid, RESOURCE.realTime, NO_LIMIT);
  if (taken.granted.memory) writeOomScore(`${pid}`, taken.oomScore);
}

function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "latin1");
  } catch {
    return "";
  }
}

function writeProc(path: string, text: string): boolean {
  try {
    writeFileSync(`/proc/${path}`, text);
    return true;
  } catch {
    return false;
  }
}

const readOomScore = (): string => readProc("self/oom_score_adj").trim() || "0";
const writeOomScore = (process: string, score: string): boolean => writeProc(`${process}/oom_score_adj`, score);

function trySetPriority(thread: number, nice: number): void {
  try {
    setPriority(thread, nice);
  } catch {
    // The thread is gone, or the value is not permitted.
  }
}
