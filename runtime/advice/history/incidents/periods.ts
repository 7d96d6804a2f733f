// Arithmetic on periods of time that may overlap.

import type { Period } from "./types.ts";

export type KnownPeriod = Required<Period>;

export function endOf({ startEpochMs, durationMs = 0 }: Period): number {
  return startEpochMs + durationMs;
}

/** The periods in which at least one of the given ones lasts, in order. Those of unknown length are left out. */
export function union(periods: readonly Period[]): KnownPeriod[] {
  const merged: KnownPeriod[] = [];
  for (const { startEpochMs, durationMs } of periods.toSorted((a, b) => a.startEpochMs - b.startEpochMs)) {
    if (durationMs === undefined) continue;
    const last = merged.at(-1);
    if (last === undefined || startEpochMs > endOf(last)) merged.push({ startEpochMs, durationMs });
    else {
      const endMs = Math.max(endOf(last), startEpochMs + durationMs);
      merged[merged.length - 1] = { startEpochMs: last.startEpochMs, durationMs: endMs - last.startEpochMs };
    }
  }
  return merged;
}

export function coveredMs(periods: readonly Period[]): number {
  return union(periods).reduce((sum, { durationMs }) => sum + durationMs, 0);
}

/** The parts of `periods` in which none of `others` lasts. */
export function without(periods: readonly Period[], others: readonly Period[]): KnownPeriod[] {
  const covered = union(others);
  return union(periods).flatMap((period) => {
    const gaps: KnownPeriod[] = [];
    let fromMs = period.startEpochMs;
    for (const next of [...covered, { startEpochMs: endOf(period), durationMs: 0 }]) {
      const untilMs = Math.min(next.startEpochMs, endOf(period));
      if (untilMs > fromMs) gaps.push({ startEpochMs: fromMs, durationMs: untilMs - fromMs });
      fromMs = Math.max(fromMs, endOf(next));
    }
    return gaps;
  });
}
