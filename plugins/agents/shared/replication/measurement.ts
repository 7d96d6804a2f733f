// Measures the replicas of a primary: which have caught up, and which still receive.

import { backoff, matchesSchema, parseJson, pollUntil, Type } from "systole/sdk";
import { type Instance, readPeers, resourceId } from "./peers.ts";
import type { Position } from "./record.ts";

/** A replica's connection, as the primary sees it. */
export interface Link {
  readonly node: string;
  /** The offset that it has flushed to disk. */
  readonly offset: number;
  /** Commits may wait for it. */
  readonly isAcknowledging: boolean;
}

/** The primary's state at one moment. */
export interface Sample {
  readonly position: Position;
  readonly links: readonly Link[];
  /** Number of replicas that a commit waits for. */
  readonly acks: number;
}

export interface Measurement {
  readonly first: Sample;
  readonly last: Sample;
  /** The replicas that have confirmed everything of the first sample. */
  readonly caughtUp: readonly string[];
}

/** Bounds the time that a slow replica adds to the primary's monitor. The next monitor measures again. */
export const MEASURE_TIMEOUT_MS = 2_000;
/** The last delay begins before the timeout and runs in full: 10 + 20 + ... + 1,280 ms. */
const MEASURE_POLLING = { interval: backoff(10), timeoutMs: 2_550 };
/** State key: when each replica last caught up, as `NODE=MILLISECONDS`. */
const CAUGHT_UP = "caught-up";
/** State key: the `Progress` of the connected replicas. */
const PROGRESS = "progress";
/** A replica that has confirmed nothing new for this long no longer receives. It outlasts a slow flush. */
const STALL_MS = 6_000;

const Progress = Type.Array(Type.Object({ node: Type.String(), offset: Type.Number(), advancedMs: Type.Number() }));

/**
 * Waits for the connected replicas to confirm the primary's current offset. A connection alone proves nothing: it
 * outlives a cut cable.
 */
export async function measure(ctx: Instance, first: Sample, sample: () => Promise<Sample>): Promise<Measurement> {
  const hasAll = ({ offset }: Link): boolean => offset >= first.position.offset;
  let last = first;
  await pollUntil(ctx, MEASURE_POLLING, async (waitedMs) => {
    if (waitedMs > 0) last = await sample();
    return last.links.every(hasAll);
  });
  return { first, last, caughtUp: last.links.filter(hasAll).map(({ node }) => node) };
}

/** Records these replicas as caught up, and returns the time since each replica last was. */
export async function recordCaughtUp(ctx: Instance, nodes: readonly string[]): Promise<ReadonlyMap<string, number>> {
  const nowMs = Date.now();
  const entries = (await ctx.state.get(CAUGHT_UP))?.split(" ") ?? [];
  const times = new Map(entries.map((word) => [word.split("=")[0] ?? "", Number(word.split("=")[1])]));
  for (const node of nodes) times.set(node, nowMs);
  // A lazy write is safe: if a crash brings back earlier times, a lagging replica only leaves `inSync` sooner.
  const text = [...times].map((pair) => pair.join("=")).join(" ");
  if (nodes.length > 0) await ctx.state.set(CAUGHT_UP, text, { lazy: true });
  // A clock that was set back must not keep a replica in sync.
  return new Map([...times].filter(([, timeMs]) => timeMs <= nowMs).map(([node, timeMs]) => [node, nowMs - timeMs]));
}

/** Called at a promotion. The times of this node's earlier terms say nothing about the replicas now. */
export async function resetCaughtUp(ctx: Instance, inSync: readonly string[]): Promise<void> {
  await ctx.state.remove(CAUGHT_UP);
  await recordCaughtUp(ctx, inSync);
}

/** The connected replicas that have caught up or keep advancing, however far behind they are. */
export async function receivingNodes({ state }: Instance, { first, last, caughtUp }: Measurement): Promise<string[]> {
  const stored = parseJson(await state.get(PROGRESS));
  const earlier = matchesSchema(Progress, stored) ? stored : [];
  const nowMs = Date.now();

  // When each replica last advanced. If that was between two measurements, assume `MEASURE_TIMEOUT_MS` ago.
  const progress = last.links.map(({ node, offset }) => {
    const isAdvancing =
      caughtUp.includes(node) || first.links.some((link) => link.node === node && link.offset < offset);
    const stalled = earlier.find((entry) => entry.node === node && entry.offset === offset);
    return { node, offset, advancedMs: isAdvancing ? nowMs : (stalled?.advancedMs ?? nowMs - MEASURE_TIMEOUT_MS) };
  });
  await state.set(PROGRESS, JSON.stringify(progress), { lazy: true });
  return progress.filter(({ advancedMs }) => Math.abs(nowMs - advancedMs) <= STALL_MS).map(({ node }) => node);
}

/** Why a demotion without a successor is refused. Only the administrator can choose between two primaries. */
async function demotionProblem(ctx: Instance): Promise<string> {
  const rival = (await readPeers(ctx)).find(({ isPromoted }) => isPromoted);
  if (rival === undefined) return "No replica can take over. `systole status` shows the state of each.";
  return `${rival.node} runs as a primary too. Stop one of the two servers, then run \`systole resource cleanup ${resourceId(ctx)}\`.`;
}

/** Why a planned switchover would lose data or leave no primary. */
export async function switchoverProblem(
  ctx: Instance,
  { last, caughtUp }: Measurement,
  target: string | undefined,
): Promise<string | undefined> {
  if (target === undefined) return await demotionProblem(ctx);
  if (caughtUp.includes(target)) return undefined;
  const link = last.links.find(({ node }) => node === target);
  if (link === undefined) return `${target} is not replicating, so it lacks the latest writes.`;
  return `${target} is ${last.position.offset - link.offset} bytes behind, and has not caught up within 2 s.`;
}
