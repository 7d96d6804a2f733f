// Parses and formats durations: a number with a unit ("20s", "5min", "100ms"; seconds by default), or ISO 8601 ("PT5M").
// Source of the format: Pacemaker Explained, "duration" values.

import { leadingInteger } from "./score.ts";

/** The longest interval that the history can hold: an unsigned 32-bit number of milliseconds. */
export const MAX_INTERVAL_MS = 4_294_967_295;

/** Only the spellings that Pacemaker reads correctly. It looks at the prefix alone, so "5milliseconds" and "5months" would be 5 minutes. */
const UNITS_MS: readonly (readonly [unit: RegExp, milliseconds: number])[] = [
  [/^(s|secs?|seconds?)?$/, 1000],
  [/^(ms|msecs?)$/, 1],
  [/^(us|usecs?)$/, 0.001],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
];

/** Undefined if invalid. The result may be negative. */
export function parseMilliseconds(text: string): number | undefined {
  const amount = leadingInteger(text);
  if (amount === undefined) return undefined;
  const unit = text
    .replace(/^\s*[+-]?\d+[\d.]*/, "")
    .trim()
    .toLowerCase();
  const factor = UNITS_MS.find(([pattern]) => pattern.test(unit))?.[1];
  return factor === undefined ? undefined : Math.trunc(amount * factor);
}

/** An ISO 8601 duration, whose parts are added by calendar arithmetic. */
export interface CalendarDuration {
  readonly years: number;
  readonly months: number;
  readonly days: number;
  readonly seconds: number;
}

export function parseIsoDuration(text: string): CalendarDuration | undefined {
  if (!/^P(?=[^\s/])/.test(text)) return undefined;
  const sum = { years: 0, months: 0, days: 0, seconds: 0 };
  let inTime = false;
  let any = false;
  let rest = text.slice(1);
  while (rest !== "" && !/^[\s/]/.test(rest)) {
    if (rest.startsWith("T")) {
      inTime = true;
      rest = rest.slice(1);
      continue;
    }
    const part = /^([+-]?\d+)([YMWDHS])/.exec(rest);
    if (part === null) return undefined;
    const amount = Number(part[1]);
    if (part[2] === "Y") sum.years = amount;
    else if (part[2] === "M" && !inTime) sum.months = amount;
    else if (part[2] === "M") sum.seconds += amount * 60;
    else if (part[2] === "W") sum.days += amount * 7;
    else if (part[2] === "D") sum.days += amount;
    else if (part[2] === "H") sum.seconds += amount * 3600;
    else sum.seconds += amount;
    any = true;
    rest = rest.slice(part[0].length);
  }
  return any ? sum : undefined;
}

/** Nominal lengths, for durations without a start date. */
const YEAR_SECONDS = 365 * 86_400;
const MONTH_SECONDS = 30 * 86_400;

/** An interval, timeout or delay in milliseconds, 0 when absent or not valid, at most MAX_INTERVAL_MS. */
export function parseIntervalMs(text: string | undefined): number {
  if (text === undefined) return 0;
  let result: number | undefined;
  if (text.startsWith("P")) {
    const parts = parseIsoDuration(text);
    if (parts !== undefined) {
      const seconds = parts.years * YEAR_SECONDS + parts.months * MONTH_SECONDS + parts.days * 86_400 + parts.seconds;
      result = seconds * 1000;
    }
  } else {
    result = parseMilliseconds(text);
  }
  if (result === undefined || result < 0) return 0;
  return Math.min(result, MAX_INTERVAL_MS);
}

/** An interval as Pacemaker's tools write it: 0s, 1m30s, 1d2h, 1.500s, 250ms. */
export function formatInterval(milliseconds: number): string {
  if (milliseconds === 0) return "0s";
  const units = [
    [86_400_000, "d"],
    [3_600_000, "h"],
    [60_000, "m"],
  ] as const;
  let rest = milliseconds;
  let text = "";
  for (const [length, unit] of units) {
    if (rest < length) continue;
    text += `${Math.floor(rest / length)}${unit}`;
    rest %= length;
  }
  if (rest >= 1000) {
    const fraction = rest % 1000 === 0 ? "" : `.${String(rest % 1000).padStart(3, "0")}`;
    return `${text}${Math.floor(rest / 1000)}${fraction}s`;
  }
  return rest === 0 ? text : `${text}${rest}ms`;
}

/** Rounds to whole seconds, but never a positive value to 0. */
export function millisecondsToSeconds(milliseconds: number): number {
  if (milliseconds === 0) return 0;
  if (milliseconds < 1000) return 1;
  return Math.floor(milliseconds / 1000) + (milliseconds % 1000 >= 500 ? 1 : 0);
}

/** "14 min", "2 h", "45 s". */
export function formatRoughDuration(seconds: number): string {
  if (seconds < 120) return `${Math.max(0, seconds)} s`;
  if (seconds < 7200) return `${Math.ceil(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.ceil(seconds / 3600)} h`;
  return `${Math.ceil(seconds / 86_400)} days`;
}
