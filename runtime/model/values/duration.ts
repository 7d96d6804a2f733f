// Parses and formats durations: a number with a unit ("20s", "5min", "100ms"; seconds by default), or ISO 8601
// ("PT5M"). Source of the format: Pacemaker Explained, "duration" values.

import { leadingInteger } from "./score.ts";

/** The longest interval that the history can hold: an unsigned 32-bit number of milliseconds. */
export const MAX_INTERVAL_MS = 4_294_967_295;

/**
 * Only the spellings that Pacemaker reads correctly. It looks at the prefix alone, so "5milliseconds" and "5months"
 * would be 5 minutes.
 */
const UNITS = [
  { spellings: ["", "s", "sec", "secs", "second", "seconds"], ms: 1000 },
  { spellings: ["ms", "msec", "msecs"], ms: 1 },
  { spellings: ["us", "usec", "usecs"], ms: 0.001 },
  { spellings: ["m", "min", "mins", "minute", "minutes"], ms: 60_000 },
  { spellings: ["h", "hr", "hrs", "hour", "hours"], ms: 3_600_000 },
];
const UNIT_MS = new Map(UNITS.flatMap(({ spellings, ms }) => spellings.map((unit) => [unit, ms] as const)));
const AMOUNT = /^\s*[+-]?\d[\d.]*/;

/** Undefined if invalid. The result may be negative. */
export function parseMilliseconds(text: string): number | undefined {
  const amount = leadingInteger(text);
  if (amount === undefined) return undefined;

  // The first lookup serves the usual spelling, such as "20s".
  const digits = `${amount}`;
  const factor =
    (text.startsWith(digits) ? UNIT_MS.get(text.slice(digits.length)) : undefined) ??
    UNIT_MS.get(text.replace(AMOUNT, "").trim().toLowerCase());
  return factor === undefined ? undefined : Math.trunc(amount * factor);
}

export function isNegative(duration: string | undefined): boolean {
  return (parseMilliseconds(duration ?? "") ?? 0) < 0;
}

/** An ISO 8601 duration, whose parts are added by calendar arithmetic. */
export interface CalendarDuration {
  readonly years: number;
  readonly months: number;
  readonly days: number;
  readonly seconds: number;
}

/** The date part and the time part of an ISO 8601 duration. A space or a slash ends it. */
const ISO_DURATION = /^P((?:[+-]?\d+[YMWDHS])*)(?:T+((?:[+-]?\d+[YMWDHS])*))?(?:$|[ /])/;

/** Parses "P1Y2M", "P2W" or "PT1H30M". M means months before the T, and minutes after it. */
export function parseIsoDuration(text: string): CalendarDuration | undefined {
  const [, date, time = ""] = ISO_DURATION.exec(text) ?? [];
  if (date === undefined || date + time === "") return undefined;

  const count = (parts: string, unit: string): number =>
    [...parts.matchAll(/([+-]?\d+)(\D)/g)].reduce((sum, part) => sum + (part[2] === unit ? Number(part[1]) : 0), 0);
  const all = date + time;
  return {
    years: count(all, "Y"),
    months: count(date, "M"),
    days: count(all, "W") * 7 + count(all, "D"),
    seconds: count(all, "H") * 3600 + count(time, "M") * 60 + count(all, "S"),
  };
}

/** Nominal lengths, for durations without a start date. */
const YEAR_SECONDS = 365 * 86_400;
const MONTH_SECONDS = 30 * 86_400;

function nominalMs(duration: CalendarDuration | undefined): number | undefined {
  if (duration === undefined) return undefined;
  const { years, months, days, seconds } = duration;
  return (years * YEAR_SECONDS + months * MONTH_SECONDS + days * 86_400 + seconds) * 1000;
}

/** An interval, timeout or delay in milliseconds, 0 when absent or not valid, at most MAX_INTERVAL_MS. */
export function parseIntervalMs(text: string | undefined): number {
  if (text === undefined) return 0;
  const milliseconds = text.startsWith("P") ? nominalMs(parseIsoDuration(text)) : parseMilliseconds(text);
  return Math.min(Math.max(milliseconds ?? 0, 0), MAX_INTERVAL_MS);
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
  return milliseconds > 0 ? Math.max(1, Math.round(milliseconds / 1000)) : 0;
}

/** "14 min", "2 h", "45 s". */
export function formatRoughDuration(seconds: number): string {
  if (seconds < 120) return `${Math.max(0, seconds)} s`;
  if (seconds < 7200) return `${Math.ceil(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.ceil(seconds / 3600)} h`;
  return `${Math.ceil(seconds / 86_400)} days`;
}
