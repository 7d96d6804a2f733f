// Who runs first on a busy machine. The node's own threads come first, then plugins and the programs that they run, each before
// everything ordinary; the services that the cluster keeps alive are ordinary.
//
// The thread that starts a process stands still until the new program is loaded, so a process begins with the precedence of that
// thread. A program passes its own on to what it starts, and may leave a service behind: precedence-leftovers.ts finds it.

import type { ChildProcess } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { Leftovers } from "./inherited-priority.ts";
import { NO_LIMIT, nativeProblem, RESOURCE, type Scheduling, setResourceLimit, setScheduling } from "./native.ts";
import { markLeftover } from "./processes/marks.ts";

/** For whom a process is started. A program is what a plugin runs: it ends soon, and may leave a service behind. */
export type ProcessRole = "plugin" | "program" | "service";

/** What the system allowed this node. */
export interface Precedence {
  /** `nice`: a larger share than others. `ordinary`: a share like everybody's. */
  readonly processor: "real-time" | "nice" | "ordinary";
  /** Whether others are ended first when memory is short. */
  readonly memory: boolean;
  /** What is missing, why, and what to do; undefined when all was allowed. */
  readonly problem: string | undefined;
}

/**
 * Real-time priorities. That of programs is theirs alone: what has it and belongs to no running program was left behind.
 *
 * All threads of a node have the same, the pulse's, too. V8 and libuv have threads wait for one another without a pause (for the end of a
 * garbage collection, for a handle to close). Where the one that waits came before the other, the other would never run, and nothing else either.
 */
const PRIORITY = { node: 10, plugin: 8, program: 7 } as const;

/** Where real-time scheduling is not allowed: the best of these that is. */
const NICE_VALUES = [-15, -10, -5];

/** Far below every service, and not -1000, which would exempt the node altogether. */
const NODE_OOM_SCORE = -900;

/** A thread that computes for so long without any pause has gone wild; those of a node pause at each turn (`pause`). */
const RUNAWAY_MICROSECONDS = 30_000_000n;

/** A plugin pauses after each answer. One that does not is in an endless loop, and must not hold a core before the services. */
const RUNAWAY_PLUGIN_MICROSECONDS = 2_000_000n;

const MEMORY_PROBLEM =
  "When memory is short, the system may end this node before other programs: it does not allow a lower oom_score_adj. Set OOMScoreAdjust=-900 in its systemd unit, or give it the capability CAP_SYS_RESOURCE.";

const ORDINARY: Scheduling = { policy: "ordinary" };

function realTime(priority: number, inherited: boolean): Scheduling {
  return { policy: "real-time", priority, inherited };
}

/** Set once this process runs first. Scheduling belongs to the process, so this does, too. */
let taken: { readonly precedence: Precedence; readonly nice: number; readonly oomScore: string } | undefined;

const leftovers = new Leftovers(PRIORITY, (pid) => {
  makeOrdinary(pid);
  markLeftover(pid);
});

/** From now on this process comes before ordinary work, as far as the system allows. To be called first thing in a node. */
export function takePrecedence(): Precedence {
  if (taken !== undefined) return taken.precedence;
  const oomScore = readOomScore();
  const refusal = setScheduling(0, realTime(PRIORITY.node, false));
  const nice = refusal === 0 ? 0 : takeNice();
  const memory = writeOomScore("self", `${Math.min(NODE_OOM_SCORE, Number(oomScore))}`);
  const processor = refusal === 0 ? "real-time" : nice < 0 ? "nice" : "ordinary";
  if (refusal === 0) setResourceLimit(0, RESOURCE.realTime, RUNAWAY_MICROSECONDS);
  taken = { precedence: { processor, memory, problem: problemOf(refusal, processor, memory) }, nice, oomScore };
  keepPrecedence();
  return taken.precedence;
}

/** What the system allowed; undefined in a process that is no node. */
export function precedence(): Precedence | undefined {
  return taken?.precedence;
}

function problemOf(refusal: number, processor: Precedence["processor"], memory: boolean): string | undefined {
  const problems = [processorProblem(refusal, processor), memory ? undefined : MEMORY_PROBLEM].filter(
    (problem) => problem !== undefined,
  );
  return problems.length === 0 ? undefined : problems.join(" ");
}

function processorProblem(refusal: number, processor: Precedence["processor"]): string | undefined {
  if (refusal === 0) return undefined;
  const effect =
    processor === "nice"
      ? "This node gets a larger share of the processor than others, but does not come first"
      : "This node gets no more of the processor than any other program, so a busy machine makes it slow";
  if (refusal === constants.errno.ENOSYS)
    return `${effect}: ${nativeProblem()}. Install it with its optional packages.`;
  return `${effect}: the system does not allow it real-time scheduling. Start it as root, or with the capability CAP_SYS_NICE.`;
}

/** The best nice value that is allowed to all threads; 0 when none is. */
function takeNice(): number {
  for (const nice of NICE_VALUES) {
    try {
      setPriority(nice);
      return nice;
    } catch {
      // The next one asks for less.
    }
  }
  return 0;
}

let threads = "";

/** Threads start now and then, some as ordinary ones: to be called at each turn. */
export function keepPrecedence(): void {
  if (taken === undefined || taken.precedence.processor === "ordinary") return;
  const found = listTasks("self");
  const before = threads;
  threads = found.join();
  if (threads === before) return;
  for (const thread of found) {
    if (taken.precedence.processor === "real-time") setScheduling(thread, realTime(PRIORITY.node, false));
    else trySetPriority(thread, taken.nice);
  }
}

/** Names the calling thread for those who look at the node's threads; first thing in a worker. */
export function nameThread(name: string): void {
  writeProc("thread-self/comm", name);
}

/** Starts a worker thread that comes first from its beginning: loading its modules as ordinary work takes seconds on a busy machine. */
export function startThread<Thread>(start: () => Thread): Thread {
  if (taken?.precedence.processor !== "real-time") return start();
  setScheduling(0, realTime(PRIORITY.node, true));
  try {
    return start();
  } finally {
    setScheduling(0, realTime(PRIORITY.node, false));
  }
}

const NEVER = new Int32Array(new SharedArrayBuffer(4));
const PAUSE_MS = 0.02;

/** Shows the kernel that the calling thread has not gone wild, however much there is to do. */
export function pause(): void {
  Atomics.wait(NEVER, 0, 0, PAUSE_MS);
}

/**
 * Starts a process: `const child = startAs("program", () => spawn(…, { detached: true }))`. It gets the precedence of its role as
 * soon as it is there. Programs must have a session of their own (`detached`), by which what belongs to them is told.
 */
export function startAs<Child extends ChildProcess>(role: ProcessRole, start: () => Child): Child {
  if (taken?.precedence.processor !== "real-time") {
    const child = start();
    // Nothing would tell what a program left behind from others, so it is ordinary from the beginning.
    if (child.pid !== undefined && role !== "plugin") makeOrdinary(child.pid);
    return child;
  }
  const priority = role === "plugin" ? PRIORITY.plugin : PRIORITY.program;
  setScheduling(0, realTime(priority, true));
  try {
    const child = start();
    if (child.pid === undefined) return child;
    if (role === "service") makeOrdinary(child.pid);
    if (role === "program") leftovers.follow(child);
    if (role === "plugin") setResourceLimit(child.pid, RESOURCE.realTime, RUNAWAY_PLUGIN_MICROSECONDS);
    return child;
  } finally {
    setScheduling(0, realTime(PRIORITY.node, false));
  }
}

/** A process, and all its threads, run as if this node had never touched them. What it has started already is not its business. */
export function makeOrdinary(pid: number): void {
  if (taken === undefined) return;
  for (const thread of listTasks(`${pid}`)) {
    if (taken.precedence.processor === "real-time") setScheduling(thread, ORDINARY);
    else if (taken.nice !== 0) trySetPriority(thread, 0);
  }
  if (taken.precedence.processor === "real-time") setResourceLimit(pid, RESOURCE.realTime, NO_LIMIT);
  if (taken.precedence.memory) writeOomScore(`${pid}`, taken.oomScore);
}

// --- /proc --------------------------------------------------------------------------------------------------------------------

function listTasks(process: string): number[] {
  try {
    return readdirSync(`/proc/${process}/task`).map(Number);
  } catch {
    return [];
  }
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
    // The thread has gone, or may not have it.
  }
}
