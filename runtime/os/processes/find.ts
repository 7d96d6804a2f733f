// Finds processes by a marker, and signals them safely against pid reuse. A marker is an environment variable,
// NAME=value. It differs from a mark, the number in a resource limit that a node's descendants inherit (marks.ts).

import { setImmediate as nextTurn, setTimeout as wait } from "node:timers/promises";
import type { ProcessIdentity, ProcessQuery } from "../../../sdk/mod.ts";
import { systemCode } from "../errors.ts";
import { markOf, nodeOf, nodesWith } from "./marks.ts";
import { readMemoryFile } from "./memory-files.ts";
import { allPids, bootId, childrenOf, isAlive, type ProcessFacts, processFacts, procText, threadsOf } from "./proc.ts";

export { bootId, isAlive as lives, processFacts } from "./proc.ts";

/** A scan yields to the event loop after this many processes. */
export const SCAN_SLICE = 256;
/** A process this young may be in the middle of exec, when its environment is briefly unreadable. */
const YOUNG_TICKS = 100;
/** kthreadd, the parent of all kernel threads. Not visible in a container. */
const KERNEL_PARENT = 2;
const EXEC_ATTEMPTS = 3;
const EXEC_PAUSE_MS = 1;

/** Signals exactly this process; returns false if it is gone. Throws other system errors (EPERM). */
export function signalProcess(identity: ProcessIdentity, signal: NodeJS.Signals): boolean {
  if (!isAlive(identity)) return false;
  try {
    process.kill(identity.pid, signal);
    return true;
  } catch (error) {
    if (systemCode(error) === "ESRCH") return false;
    throw error;
  }
}

/** `environment` is in the format of /proc/PID/environ. */
function variableIn(environment: string, name: string): string | undefined {
  if (!environment.includes(`${name}=`)) return undefined;
  // The match may have been inside another variable's value.
  const variables = environment.split("\0");
  return variables.find((variable) => variable.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** For a process whose main thread has exited, reads the environment of a remaining thread. */
async function environmentOfThreads(pid: number): Promise<string | undefined> {
  for (const thread of threadsOf(pid).filter((id) => id !== pid)) {
    const environment = await readMemoryFile(pid, "environ", thread);
    if (environment !== "") return environment;
  }
  return undefined;
}

/**
 * The value of a process's environment variable. The environment of kernel threads, zombies, processes that hang and
 * those of other users is unreadable. So is that of a process in the middle of exec, so a young process is retried.
 */
export async function markerOf(pid: number, name: string, nowTicks: number): Promise<string | undefined> {
  for (let attempt = 1; ; attempt += 1) {
    const environment = await readMemoryFile(pid, "environ");
    if (environment !== "") return variableIn(environment, name);
    const facts = processFacts(pid);
    if (facts === undefined || facts.ended) return undefined;
    const threads = facts.hasMemory ? undefined : await environmentOfThreads(pid);
    if (threads !== undefined) return variableIn(threads, name);
    if (nowTicks - facts.startTicks >= YOUNG_TICKS || attempt >= EXEC_ATTEMPTS) return undefined;
    await wait(EXEC_PAUSE_MS);
  }
}

/** Linux reports 100 ticks a second on every architecture that Node.js supports. */
export function ticksSinceBoot(): number {
  return Number(procText("uptime")?.split(" ")[0] ?? "0") * 100;
}

/** Lists kernel threads in one read. They are often most of /proc, and skipping each would cost two reads. */
function kernelThreads(): ReadonlySet<number> {
  const parent = processFacts(KERNEL_PARENT);
  // If pid 2 has its own memory, it is an ordinary process in a container, where kernel threads are invisible.
  if (parent === undefined || parent.hasMemory || parent.ended) return new Set();
  return new Set([KERNEL_PARENT, ...(childrenOf(KERNEL_PARENT) ?? [])]);
}

/** The processes that have this environment variable, with its value by pid. */
async function carriers(name: string): Promise<Map<number, string>> {
  const nowTicks = ticksSinceBoot();
  const found = new Map<number, string>();
  const kernel = kernelThreads();
  const note = async (pid: number): Promise<void> => {
    const marker = await markerOf(pid, name, nowTicks);
    if (marker !== undefined) found.set(pid, marker);
  };
  await Promise.all(allPids().flatMap((pid) => (kernel.has(pid) ? [] : note(pid))));
  return found;
}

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
 * The processes of all nodes that were started with NAME=value: those that have the variable, those that carry such a
 * node's mark (marks.ts), and their descendants. A descendant with another value of the variable is left out.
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
  // Add the children of chosen processes until no more are found.
  for (let before = -1; before !== chosen.size; ) {
    before = chosen.size;
    for (const { pid, parent } of all) if (chosen.has(parent) && !elsewhere.has(pid)) chosen.add(pid);
  }
  return all.filter(({ pid }) => chosen.has(pid));
}

/** Live matching processes, sorted by pid. */
export async function findProcesses(query: ProcessQuery): Promise<ProcessIdentity[]> {
  if ("identities" in query) return query.identities.filter(isAlive);
  const boot = bootId();
  if (boot === undefined) throw new Error("Processes can be listed only on Linux: there is no /proc here.");
  const split = query.marker.indexOf("=");
  const found = await marked(query.marker.slice(0, split), query.marker.slice(split + 1));
  return found.map(({ pid, startTicks }) => ({ pid, startTicks, bootId: boot })).sort((a, b) => a.pid - b.pid);
}
