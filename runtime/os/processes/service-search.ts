// Finds the processes of a service among all of this machine. That is done after each stop, and there may be thousands of both: so those who ask at the
// same time share one scan, and a scan does not read again what is known.

import type { ChildProcess } from "node:child_process";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ProcessIdentity } from "../../../sdk/mod.ts";
import { turns } from "../turns.ts";
import { markerOf, SCAN_SLICE, ticksSinceBoot } from "./find.ts";
import { type Mark, markOf } from "./marks.ts";
import { allPids, bootId, type ProcessFacts, processFacts } from "./proc.ts";

/** The variable of a service's environment that has its token. */
export const TOKEN_NAME = "SYSTOLE_DAEMON";

/** By what a service's processes are known: the token in their environment, and a mark where there is one. */
export interface ServiceSigns {
  readonly token: string;
  readonly mark?: Mark | undefined;
}

/** Somebody looks for the processes of a service. */
interface Search {
  readonly signs: ServiceSigns;
  /** Older processes are none of them. */
  readonly sinceTicks: number;
  /** Of a process that says nothing of itself. */
  readonly isRelated: (facts: ProcessFacts) => boolean;
  readonly found: ProcessFacts[];
}

const oneScanAtATime = turns(1);

/** The scan that has not begun yet. */
let nextScan: { readonly searches: Search[]; readonly done: Promise<void> } | undefined;

async function search(wanted: Omit<Search, "found">): Promise<ProcessFacts[]> {
  if (nextScan === undefined) {
    const searches: Search[] = [];
    const done = oneScanAtATime(async () => {
      await nextTurn();
      nextScan = undefined;
      await scan(searches);
    });
    nextScan = { searches, done };
  }
  const found: ProcessFacts[] = [];
  nextScan.searches.push({ ...wanted, found });
  await nextScan.done;
  return found;
}

/** Tokens of the services that are children of this process, by pid. No other process gets that pid before the child's end was heard here. */
const children = new Map<number, string>();

/** This child is the first process of the service with that token. */
export function noteService(child: ChildProcess, pid: number, token: string): void {
  children.set(pid, token);
  child.once("exit", () => children.delete(pid));
}

/** What a process says of itself. */
interface Said {
  readonly startTicks: number;
  readonly mark: Mark | undefined;
  readonly token: string | undefined;
}

/** By pid, as of the last scan. A process that has named its service belongs to it for good. */
let named = new Map<number, Said>();

async function scan(searches: readonly Search[]): Promise<void> {
  const nowTicks = ticksSinceBoot();
  const wanted = new Set(searches.map(({ signs }) => signs.token));
  const oldestTicks = Math.min(...searches.map(({ sinceTicks }) => sinceTicks));
  const before = named;
  named = new Map();
  const pids = allPids().filter((pid) => !children.has(pid) || wanted.has(children.get(pid) ?? ""));
  for (const [index, pid] of pids.entries()) {
    if (index % SCAN_SLICE === SCAN_SLICE - 1) await nextTurn();
    const facts = processFacts(pid);
    if (facts === undefined || facts.ended || facts.startTicks < oldestTicks) continue;
    const { startTicks } = facts;
    let said = before.get(pid);
    if (said?.startTicks !== startTicks)
      said = { startTicks, mark: markOf(pid), token: await markerOf(pid, TOKEN_NAME, nowTicks) };
    if (said.token !== undefined) named.set(pid, said);
    for (const one of searches) if (isMeant(one, facts, said)) one.found.push(facts);
  }
}

function isMeant({ signs, sinceTicks, isRelated }: Search, facts: ProcessFacts, { mark, token }: Said): boolean {
  if (facts.startTicks < sinceTicks) return false;
  if (mark !== undefined && mark === signs.mark) return true;
  return token === undefined ? isRelated(facts) : token === signs.token;
}

/** The first process of a service that may have been started, when nobody wrote down which it is; undefined if none lives. */
export async function findService(signs: ServiceSigns): Promise<ProcessIdentity | undefined> {
  const boot = bootId();
  if (boot === undefined) return undefined;
  const found = await search({ signs, sinceTicks: 0, isRelated: () => false });
  const pids = new Set(found.map(({ pid }) => pid));
  const [first] = found
    .filter(({ parent }) => !pids.has(parent))
    .sort((one, other) => one.startTicks - other.startTicks || one.pid - other.pid);
  return first === undefined ? undefined : { pid: first.pid, startTicks: first.startTicks, bootId: boot };
}

/** Processes that belonged to a service whose leader has ended: by its signs, its group or its session. */
export async function findLeftBehind(leader: ProcessIdentity, signs: ServiceSigns): Promise<ProcessIdentity[]> {
  if (leader.bootId !== bootId()) return [];
  // While a group or session has members, the kernel gives its number to no new process; so if the pid is in use by
  // another process now, nothing of the old group is left.
  const isRelated = ({ group, session }: ProcessFacts): boolean =>
    (group === leader.pid || session === leader.pid) &&
    (processFacts(leader.pid)?.startTicks ?? leader.startTicks) === leader.startTicks;
  const left = await search({ signs, sinceTicks: leader.startTicks, isRelated });
  return left.map(({ pid, startTicks }) => ({ pid, startTicks, bootId: leader.bootId })).sort((a, b) => a.pid - b.pid);
}
