// Processes of this machine: who belongs to whom, and signals to exactly those that are meant.

import { readdirSync } from "node:fs";
import { setImmediate as nextTurn, setTimeout as wait } from "node:timers/promises";
import type { ProcessIdentity, ProcessQuery } from "../../../sdk/mod.ts";
import { markOf, nodeOf, nodesWith } from "./marks.ts";
import { allPids, bootId, lives, type ProcessFacts, procBytes, processFacts, procText } from "./proc.ts";

export { bootId, lives, processFacts } from "./proc.ts";

/** After this many processes a scan lets other work go first. */
export const SCAN_SLICE = 256;
/** A process this young may be in the midst of exec, when its environment cannot be read for a moment. */
const YOUNG_TICKS = 100;
/** Pid of the kernel's thread that has all others as children, where it can be seen (not in a container). */
const KERNEL_PARENT = 2;
const EXEC_LOOKS = 3;
const EXEC_PAUSE_MS = 1;

/** Sends a signal to exactly this process; false if it is gone. Throws what the system says otherwise (EPERM). */
export function signalProcess(identity: ProcessIdentity, signal: NodeJS.Signals): boolean {
  if (!lives(identity)) return false;
  try {
    process.kill(identity.pid, signal);
    return true;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ESRCH") return false;
    throw error;
  }
}

/** The value of a variable in an environment as /proc shows it. */
function variableIn(environment: Buffer, name: string): string | undefined {
  if (!environment.includes(`${name}=`)) return undefined;
  // It is somewhere; but perhaps within another variable's value.
  const variables = environment.toString("utf8").split("\0");
  return variables.find((variable) => variable.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** The environment of a process whose first thread has ended while others go on: theirs. */
function environmentOfThreads(pid: number): Buffer | undefined {
  try {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const environment = procBytes(`${pid}/task/${thread}/environ`);
      if (environment !== undefined && environment.length > 0) return environment;
    }
  } catch {
    // The last one has just ended.
  }
  return undefined;
}

/**
 * The value of a process's variable; undefined without it. When its environment cannot be read (which is so for kernel
 * threads, for zombies and for what belongs to others) but it is young, it may be in the midst of exec: look again.
 */
export async function markerOf(pid: number, name: string, nowTicks: number): Promise<string | undefined> {
  for (let look = 1; ; look += 1) {
    const environment = procBytes(`${pid}/environ`);
    if (environment !== undefined && environment.length > 0) return variableIn(environment, name);
    const facts = processFacts(pid);
    if (facts === undefined || facts.ended) return undefined;
    const threads = facts.hasMemory ? undefined : environmentOfThreads(pid);
    if (threads !== undefined) return variableIn(threads, name);
    if (nowTicks - facts.startTicks >= YOUNG_TICKS || look >= EXEC_LOOKS) return undefined;
    await wait(EXEC_PAUSE_MS);
  }
}

/** Clock ticks since boot. Linux shows times to programs at 100 ticks a second on every architecture that Node runs on. */
export function ticksSinceBoot(): number {
  return Number(procText("uptime")?.split(" ")[0] ?? "0") * 100;
}

/** Threads of the kernel, in one read: often most of what /proc lists, and each would cost two reads to be passed over. */
function kernelThreads(): ReadonlySet<number> {
  const parent = processFacts(KERNEL_PARENT);
  // An ordinary process has memory of its own; with pid 2 it is in a container, where the kernel's threads are not seen.
  if (parent === undefined || parent.hasMemory || parent.ended) return new Set();
  const children = procText(`${KERNEL_PARENT}/task/${KERNEL_PARENT}/children`) ?? "";
  return new Set([KERNEL_PARENT, ...children.split(" ").map(Number)]);
}

/** Each process that carries the variable, with its value. */
async function carriers(name: string): Promise<Map<number, string>> {
  const nowTicks = ticksSinceBoot();
  const found = new Map<number, string>();
  const kernel = kernelThreads();
  for (const [index, pid] of allPids().entries()) {
    if (kernel.has(pid)) continue;
    if (index % SCAN_SLICE === SCAN_SLICE - 1) await nextTurn();
    const marker = await markerOf(pid, name, nowTicks);
    if (marker !== undefined) found.set(pid, marker);
  }
  return found;
}

/** Every process that lives, with a pause for others in between. */
async function allProcesses(): Promise<ProcessFacts[]> {
  const found: ProcessFacts[] = [];
  for (const [index, pid] of allPids().entries()) {
    if (index % SCAN_SLICE === SCAN_SLICE - 1) await nextTurn();
    const facts = processFacts(pid);
    if (facts !== undefined && !facts.ended) found.push(facts);
  }
  return found;
}

/**
 * The processes of all nodes that were started with NAME=value in their environment: who has the variable himself, who bears the
 * number of such a node, and the descendants of these, unless they say that they belong elsewhere.
 */
async function marked(name: string, value: string): Promise<ProcessFacts[]> {
  const nodes = nodesWith(`${name}=${value}`);
  const markers = await carriers(name);
  if (nodes.size === 0 && ![...markers.values()].includes(value)) return [];
  const all = await allProcesses();
  const chosen = new Set<number>();
  const elsewhere = new Set<number>();
  for (const { pid } of all) {
    const marker = markers.get(pid);
    const mark = marker === undefined && nodes.size > 0 ? markOf(pid) : undefined;
    if (marker === value || (mark !== undefined && nodes.has(nodeOf(mark)))) chosen.add(pid);
    else if (marker !== undefined) elsewhere.add(pid);
  }
  for (let before = -1; before !== chosen.size; ) {
    before = chosen.size;
    for (const { pid, parent } of all) if (chosen.has(parent) && !elsewhere.has(pid)) chosen.add(pid);
  }
  return all.filter(({ pid }) => chosen.has(pid));
}

/** Processes that live and match, by pid. */
export async function findProcesses(query: ProcessQuery): Promise<ProcessIdentity[]> {
  if ("identities" in query) return query.identities.filter(lives);
  const boot = bootId();
  if (boot === undefined) throw new Error("Processes can be seen on Linux only: there is no /proc here.");
  const split = query.marker.indexOf("=");
  const found = await marked(query.marker.slice(0, split), query.marker.slice(split + 1));
  return found.map(({ pid, startTicks }) => ({ pid, startTicks, bootId: boot })).sort((a, b) => a.pid - b.pid);
}
