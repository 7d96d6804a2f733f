// Finds the processes of a service that is in no control group. They are recognised by what they inherit: a token,
// which is a unique string in a variable or in the name of an open file (tokens.ts), or a mark, which is a number in a
// resource limit (marks.ts). This runs after each stop, and there may be thousands of services and processes. So
// concurrent searches share one scan, and a scan skips what the previous scan has ruled out.

import { setImmediate as nextTurn } from "node:timers/promises";
import type { ProcessIdentity } from "../../../sdk/mod.ts";
import { concurrencyLimit } from "../concurrency.ts";
import { markerOf, SCAN_SLICE, ticksSinceBoot } from "./find.ts";
import { type Mark, markOf } from "./marks.ts";
import { mayBeReused, mayHaveForked, type PidCursor, pidCursor } from "./pid-reuse.ts";
import { allPids, bootId, isPidInUse, type ProcessFacts, processFacts } from "./proc.ts";
import { TOKEN_NAME, tokenInDescriptor } from "./tokens.ts";

/** Identifies a service's processes: by their token, and by a mark if there is one. */
export interface ServiceTags {
  readonly token: string;
  readonly mark?: Mark | undefined;
}

interface Search {
  readonly tags: ServiceTags;
  /** Older processes cannot belong to the service. */
  readonly sinceTicks: number;
  /** Decides for a process that has no token. */
  readonly isRelated: (facts: ProcessFacts) => boolean;
  readonly found: ProcessFacts[];
}

/** The token of the daemon or operation from which a process descends. */
export async function tokenOf(pid: number, nowTicks: number): Promise<string | undefined> {
  return (await markerOf(pid, TOKEN_NAME, nowTicks)) ?? tokenInDescriptor(pid);
}

const oneScanAtATime = concurrencyLimit(1);

/** The scan that has not started yet. */
let nextScan: { readonly searches: Search[]; readonly done: Promise<void> } | undefined;

/** Joins the next scan, and resolves with the processes that it finds for this search. */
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

/** Tokens of the services that this process has started, by pid, until their exit. */
const children = new Map<number, string>();

/** Registers a child as the first process of the service with that token. */
export function registerService(pid: number, token: string, exited: Promise<unknown>): void {
  children.set(pid, token);
  void exited.then(() => children.delete(pid));
}

interface ProcessTags {
  readonly startTicks: number;
  readonly mark?: Mark | undefined;
  readonly token?: string | undefined;
}

interface ListedProcess {
  readonly pid: number;
  /** What the last scan has read. A token is not read again: the process belongs to that service permanently. */
  tags?: ProcessTags;
  /** The pid has not been reused since the tags were read. */
  isVerified: boolean;
}

let listed = new Map<number, ListedProcess>();
let lastCursor: PidCursor | undefined;

/** Without a fork on the machine there is no new process, so the list is still complete. */
function updateList(): void {
  const before = lastCursor;
  const cursor = pidCursor();

  if (before === undefined || mayHaveForked(before, cursor)) {
    listed = new Map(allPids().map((pid) => [pid, listed.get(pid) ?? { pid, isVerified: false }]));
    for (const entry of listed.values()) entry.isVerified &&= !mayBeReused(entry.pid, before ?? cursor, cursor);
  }
  lastCursor = cursor;
}

async function scan(searches: readonly Search[]): Promise<void> {
  const nowTicks = ticksSinceBoot();
  const wanted = new Set(searches.flatMap(({ tags }) => [tags.token, tags.mark ?? tags.token]));
  const oldestTicks = Math.min(...searches.map(({ sinceTicks }) => sinceTicks));
  const mayMatch = ({ startTicks, token, mark }: ProcessTags): boolean =>
    startTicks >= oldestTicks && (token === undefined || wanted.has(token) || wanted.has(mark ?? token));

  updateList();
  // Skip a child that was started for another service, and a process whose verified tags match no search.
  const candidates = [...listed.values()].filter(({ pid, tags, isVerified }) => {
    const token = children.get(pid);
    return token === undefined ? tags === undefined || !isVerified || mayMatch(tags) : wanted.has(token);
  });

  const examine = async (entry: ListedProcess, facts: ProcessFacts): Promise<void> => {
    const { pid, startTicks } = facts;
    let { tags } = entry;
    if (tags?.startTicks !== startTicks) tags = { startTicks };
    if (tags.token === undefined && startTicks >= oldestTicks)
      tags = { startTicks, mark: markOf(pid), token: await tokenOf(pid, nowTicks) };

    entry.tags = tags;
    entry.isVerified = true;
    for (const search of searches) if (matches(search, facts, tags)) search.found.push(facts);
  };

  const examined: Promise<void>[] = [];
  for (const [index, entry] of candidates.entries()) {
    if (index % SCAN_SLICE === SCAN_SLICE - 1) await nextTurn();
    const facts = processFacts(entry.pid);
    if (facts !== undefined && !facts.ended) examined.push(examine(entry, facts));
    // The read may also have failed for lack of a descriptor.
    else if (!isPidInUse(entry.pid)) listed.delete(entry.pid);
  }
  await Promise.all(examined);
}

/**
 * A process belongs to the service if it has the service's mark or token. Only for a process without any token does
 * `isRelated` decide, so a process of another service is never taken by its session or group.
 */
function matches({ tags, sinceTicks, isRelated }: Search, facts: ProcessFacts, { mark, token }: ProcessTags): boolean {
  if (facts.startTicks < sinceTicks) return false;
  if (mark !== undefined && mark === tags.mark) return true;
  return token === undefined ? isRelated(facts) : token === tags.token;
}

/** The leader of a service that may have been started without its pid being recorded; undefined if none is running. */
export async function findService(tags: ServiceTags): Promise<ProcessIdentity | undefined> {
  const boot = bootId();
  if (boot === undefined) return undefined;
  const found = await search({ tags, sinceTicks: 0, isRelated: () => false });
  const pids = new Set(found.map(({ pid }) => pid));
  const [first] = found
    .filter(({ parent }) => !pids.has(parent))
    .sort((one, other) => one.startTicks - other.startTicks || one.pid - other.pid);
  return first === undefined ? undefined : { pid: first.pid, startTicks: first.startTicks, bootId: boot };
}

/** The processes of a service, found by token, mark, process group or session. */
export async function findLeftBehind(leader: ProcessIdentity, tags: ServiceTags): Promise<ProcessIdentity[]> {
  if (leader.bootId !== bootId()) return [];
  // The kernel does not reuse the id of a group or session that has members. So if another process has the pid now,
  // nothing of the old group is left.
  const isInSession = ({ group, session }: ProcessFacts): boolean =>
    (group === leader.pid || session === leader.pid) &&
    (processFacts(leader.pid)?.startTicks ?? leader.startTicks) === leader.startTicks;
  const left = await search({ tags, sinceTicks: leader.startTicks, isRelated: isInSession });
  return left.map(({ pid, startTicks }) => ({ pid, startTicks, bootId: leader.bootId })).sort((a, b) => a.pid - b.pid);
}
