// Estimates the downtime of a plan from the durations of recent stops and starts. Services without a record get no estimate.

import { baseId } from "../../model/cib/resources.ts";
import type { PlannedAction } from "../../services/scheduler/result.ts";
import type { Connection } from "../connection.ts";

const SINCE_MS = 90 * 86_400_000;
/** The estimate is the median of this many recent operations. */
const SAMPLES = 5;
const EVENTS = 500;
/** The node waits for the events of the others no longer than half of this. */
const TIMEOUT_MS = 15_000;
/** Actions that stop a service and start it again. */
const INTERRUPTING: ReadonlySet<string> = new Set(["Move", "Restart", "Recover"]);

export interface Interruption {
  readonly resource: string;
  readonly durationMs: number;
  /** The sample sizes. */
  readonly stops: number;
  readonly starts: number;
}

export async function estimateDowntime(
  connection: Connection,
  actions: readonly PlannedAction[],
): Promise<readonly Interruption[]> {
  const ids = [...new Set(actions.filter(({ verb }) => INTERRUPTING.has(verb)).map(({ subject }) => baseId(subject)))];
  if (ids.length === 0) return [];
  const now = Date.now();
  const query = { sinceEpochMs: now - SINCE_MS, untilEpochMs: now, resources: ids, limit: EVENTS };
  const { events } = await connection.call("events", query, { timeoutMs: TIMEOUT_MS });
  return ids.flatMap((resource): Interruption[] => {
    const last = (code: string): number[] =>
      events
        .filter((event) => event.code === code && baseId(event.resource ?? "") === resource)
        .flatMap(({ durationMs }) => durationMs ?? [])
        .slice(-SAMPLES);
    const [stops, starts] = [last("stop-done"), last("start-done")];
    const [stop, start] = [recentMedian(stops), recentMedian(starts)];
    if (stop === undefined || start === undefined) return [];
    return [{ resource, durationMs: Math.round(stop + start), stops: stops.length, starts: starts.length }];
  });
}

/** The median of the last few values. */
export function recentMedian(values: readonly number[]): number | undefined {
  const recent = values.slice(-SAMPLES).sort((a, b) => a - b);
  return recent[Math.floor(recent.length / 2)];
}

/** "web: about 3 s of downtime (estimate)." */
export function formatInterruption({ resource, durationMs }: Interruption): string {
  const time = durationMs < 1000 ? "less than 1 s" : `about ${Math.round(durationMs / 1000)} s`;
  return `${resource}: ${time} of downtime (estimate).`;
}
