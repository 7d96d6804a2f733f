// Protects a node from a shortage of CPU time and memory, and keeps that protection from the processes that it starts.
//
// Every thread has SCHED_RESET_ON_FORK, so the kernel starts each new process and thread at ordinary priority. No child
// may inherit the priority even for a moment: with real-time group scheduling, it could not enter a new control group,
// so `podman run` would fail. Nor does a child need the priority: a late node gets fenced, but a late plugin only takes
// longer.

import { writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { performance } from "node:perf_hooks";
import { succeeds, tryOrUndefined } from "./best-effort.ts";
import { RESOURCE, resourceLimit, type Scheduling, setResourceLimit, setScheduling } from "./native.ts";
import { leaveCpuGroup } from "./processes/cpu-group.ts";
import { procText, threadsOf } from "./processes/proc.ts";
import { limitTimeSlice } from "./processes/time-slices.ts";

/** The priority that the system has granted. */
export interface GrantedPriority {
  /** `nice`: a larger CPU share than other processes. `ordinary`: the same share. */
  readonly cpu: "real-time" | "nice" | "ordinary";
  /** Whether the OOM killer takes other processes first. */
  readonly memory: boolean;
  /** What is missing, why, and what to do; undefined if everything that was requested was granted. */
  readonly problem: string | undefined;
}

/**
 * All threads of a node have the same priority, the network thread too. V8 and libuv let threads spin on one another
 * (for the end of a garbage collection, for a handle to close). If the spinning thread had the higher priority, the
 * other would never run, and nothing else either. The one exception is in docs/internals/observers.md.
 */
const REAL_TIME: Scheduling = { policy: "real-time", priority: 10, inherited: false };
const ORDINARY: Scheduling = { policy: "ordinary" };

/**
 * The time slice of the node's threads. Each time the network thread wakes, it waits for one slice of every busy thread
 * on its core. With the kernel's 100 ms, that gets a node evicted: see docs/internals/time-slices.md.
 */
const SLICE_MS = 16;
/**
 * The time slice of V8's helper threads, which exist from the start. The four together get as much as the main thread.
 */
const HELPER_SLICE_MS = 4;

/** Tried in order where real-time scheduling is not permitted. */
const NICE_VALUES = [-15, -10, -5];

/** Far below every service, and not -1000, which would exempt the node altogether. */
const NODE_OOM_SCORE = -900;

/** A thread that runs this long without blocking is a runaway. A busy one avoids that with `yieldCpu`. */
const RUNAWAY_MICROSECONDS = 30_000_000n;

const MEMORY_PROBLEM =
  "When memory is short, the system may kill this node before other programs: it does not allow a lower oom_score_adj. Set OOMScoreAdjust=-900 in its systemd unit, or give it the capability CAP_SYS_RESOURCE.";

/** Settings that a child inherits in spite of SCHED_RESET_ON_FORK. Undefined: the node leaves that setting alone. */
interface InheritedSettings {
  readonly oomScore: number | undefined;
  readonly runawayMicroseconds: bigint | undefined;
}

interface PriorityState {
  readonly granted: GrantedPriority;
  readonly nice: number;
  readonly nodeSettings: InheritedSettings;
  readonly childSettings: InheritedSettings;
}

/** Module state, because scheduling is process-wide. */
let state: PriorityState | undefined;

/**
 * Raises this process's priority as far as the system allows. Without `realTimePriority`, it is only protected from the
 * OOM killer. Idempotent.
 */
export function raisePriority({ realTimePriority }: { readonly realTimePriority: boolean }): GrantedPriority {
  if (state !== undefined) return state.granted;

  const refusal = realTimePriority ? takeRealTime() : 0;
  const isRealTime = realTimePriority && refusal === 0;
  const nice = refusal === 0 ? 0 : takeNice();
  const cpu = isRealTime ? "real-time" : nice < 0 ? "nice" : "ordinary";

  const initialOomScore = Number(procText("self/oom_score_adj") ?? 0);
  const nodeOomScore = Math.min(NODE_OOM_SCORE, initialOomScore);
  // A unit that sets the node's score, as MEMORY_PROBLEM advises, does not mean the services.
  const childOomScore = initialOomScore === NODE_OOM_SCORE ? 0 : initialOomScore;
  const memory = writeOomScore(nodeOomScore);

  state = {
    granted: { cpu, memory, problem: problemOf(refusal, cpu, memory) },
    nice,
    nodeSettings: {
      oomScore: memory ? nodeOomScore : undefined,
      runawayMicroseconds: isRealTime ? RUNAWAY_MICROSECONDS : undefined,
    },
    childSettings: {
      oomScore: memory ? childOomScore : undefined,
      runawayMicroseconds: isRealTime ? resourceLimit(RESOURCE.realTime) : undefined,
    },
  };
  applySettings(state.nodeSettings);
  // Also at ordinary priority: whoever started this process may have given it a policy that children inherit.
  scheduleThreads(state);
  return state.granted;
}

/** Undefined in a process that is not a node. */
export function grantedPriority(): GrantedPriority | undefined {
  return state?.granted;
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
  const remedy =
    process.getuid?.() === 0
      ? "It needs the capability CAP_SYS_NICE, and on some kernels no systemd unit may have CPUQuota or CPUWeight"
      : "Start it as root, or with the capability CAP_SYS_NICE";
  return `${effect}: the system does not allow it real-time scheduling. ${remedy}. If this is intended, set "realTimePriority" to false.`;
}

/** Returns the error number of a refusal, or 0. */
function takeRealTime(): number {
  const refusal = setScheduling(0, REAL_TIME);
  return refusal === constants.errno.EPERM && leaveCpuGroup() ? setScheduling(0, REAL_TIME) : refusal;
}

/** Sets and returns the best permitted nice value; 0 if none is. */
function takeNice(): number {
  // Without SCHED_RESET_ON_FORK, services would inherit the value.
  if (setScheduling(0, ORDINARY) !== 0) return 0;

  return NICE_VALUES.find((nice) => succeeds(() => setPriority(nice))) ?? 0;
}

/** Raises new threads, which start at ordinary priority. Call on every tick. */
export function maintainPriority(): void {
  if (state !== undefined && state.granted.cpu !== "ordinary") scheduleThreads(state);
}

let scheduledThreads: readonly number[] = [];
/** By thread: frees the timer of its time slice. */
const slices = new Map<number, (() => void) | undefined>();

/** The threads that `start` creates keep their ordinary priority. Nothing that decides may wait for them. */
export function withOrdinaryThreads<Result>(start: () => Result): Result {
  maintainPriority();
  const result = start();
  scheduledThreads = threadsOf("self");
  return result;
}

function scheduleThreads({ granted, nice }: PriorityState): void {
  const threads = threadsOf("self");
  for (const thread of threads) {
    if (scheduledThreads.includes(thread)) continue;
    setScheduling(thread, granted.cpu === "real-time" ? REAL_TIME : ORDINARY);
    // The thread may be gone, or the value not permitted.
    if (granted.cpu === "nice") tryOrUndefined(() => setPriority(thread, nice));

    // In the first round, every thread but the main thread is one of V8's helpers.
    const isHelper = scheduledThreads.length === 0 && thread !== process.pid;
    if (granted.cpu === "real-time") slices.set(thread, limitTimeSlice(thread, isHelper ? HELPER_SLICE_MS : SLICE_MS));
  }
  scheduledThreads = threads;

  for (const [thread, free] of slices) {
    if (threads.includes(thread)) continue;
    free?.();
    slices.delete(thread);
  }
}

/** Sets the name that `ps` and `top` show. Call first thing in a worker. */
export function nameThread(name: string): void {
  writeProc("thread-self/comm", name);
}

const NEVER = new Int32Array(new SharedArrayBuffer(4));
const PAUSE_MS = 0.02;
/** Far below the runaway limit. */
const YIELD_INTERVAL_MS = 2_000;
let lastYield = { atMs: 0, idleMs: 0 };

/**
 * Blocks for an instant if this thread's event loop has not slept lately, which resets the kernel's runaway limit. Call
 * on every tick. It blocks no more often than that, because a real-time thread that blocks then waits for a time slice
 * of every other such thread on its core.
 */
export function yieldCpu(): void {
  const now = { atMs: performance.now(), idleMs: performance.nodeTiming.idleTime };
  if (now.atMs - lastYield.atMs < YIELD_INTERVAL_MS) return;

  if (now.idleMs - lastYield.idleMs < 1) Atomics.wait(NEVER, 0, 0, PAUSE_MS);
  lastYield = now;
}

/**
 * Spawns a process without the node's OOM score and runaway limit: `child = startUnprotected(() => spawn(…))`.
 * This process gives them up for that moment, because a correction afterwards would miss what the child has forked by
 * then.
 */
export function startUnprotected<Child>(start: () => Child): Child {
  if (state === undefined) return start();

  applySettings(state.childSettings);
  try {
    return start();
  } finally {
    applySettings(state.nodeSettings);
  }
}

function applySettings({ oomScore, runawayMicroseconds }: InheritedSettings): void {
  if (oomScore !== undefined) writeOomScore(oomScore);
  if (runawayMicroseconds !== undefined) setResourceLimit(0, RESOURCE.realTime, runawayMicroseconds);
}

function writeProc(path: string, text: string): boolean {
  return succeeds(() => writeFileSync(`/proc/${path}`, text));
}

const writeOomScore = (score: number): boolean => writeProc("self/oom_score_adj", `${score}`);
