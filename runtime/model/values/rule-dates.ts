// Date expressions of rules: periods between instants, and calendar patterns (date_spec).

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { addDuration, type CalendarFields, calendarFields, parseZonedInstant, type ZonedInstant } from "./iso8601.ts";
import type { Clock } from "./rule-input.ts";
import { leadingInteger } from "./score.ts";

/** Both ends are included; an open end is infinite. */
interface Range {
  readonly from: number;
  readonly to: number;
}

export function dateHolds(expression: Element, clock: Clock): boolean {
  const operation = expression.attributes["operation"]?.toLowerCase() ?? "in_range";
  if (operation === "date_spec") {
    const pattern = childNamed(expression, "date_spec");
    return pattern !== undefined && specMatches(dateSpecOf(pattern), clock);
  }

  const period = periodOf(expression, operation, clock);
  if (period === undefined) return false;

  const now = clock.nowEpochSeconds;
  const nextChange = now < period.from ? period.from : period.to + 1;
  if (nextChange > now && Number.isFinite(nextChange)) clock.changesAt?.(nextChange);
  return period.from <= now && now <= period.to;
}

/** The seconds in which an expression holds; undefined if its dates are missing or not valid. */
function periodOf(expression: Element, operation: string, { zoneMinutes }: Clock): Range | undefined {
  const { start: startText, end: endText } = expression.attributes;
  const start = startText === undefined ? undefined : parseZonedInstant(startText, zoneMinutes);
  const end = endText === undefined ? undefined : parseZonedInstant(endText, zoneMinutes);
  if (operation === "gt") return start && { from: start.epochSeconds + 1, to: Infinity };
  if (operation === "lt") return end && { from: -Infinity, to: end.epochSeconds - 1 };
  if (operation !== "in_range") return undefined;

  const isDamaged = (startText !== undefined && start === undefined) || (endText !== undefined && end === undefined);
  if (isDamaged) return undefined;
  if (end !== undefined) return { from: start?.epochSeconds ?? -Infinity, to: end.epochSeconds };
  return start && periodFrom(start, childNamed(expression, "duration"));
}

function periodFrom(start: ZonedInstant, duration: Element | undefined): Range | undefined {
  if (duration === undefined) return { from: start.epochSeconds, to: Infinity };

  const count = (unit: string): number => leadingInteger(duration.attributes[unit] ?? "0") ?? Number.NaN;
  const length = {
    years: count("years"),
    months: count("months"),
    days: count("weeks") * 7 + count("days"),
    seconds: count("hours") * 3600 + count("minutes") * 60 + count("seconds"),
  };
  if (Object.values(length).some(Number.isNaN)) return undefined;
  return { from: start.epochSeconds, to: addDuration(start, length) };
}

/** The attributes of a date_spec with their calendar fields, most significant first. */
const PATTERN_FIELDS = [
  ["years", "year"],
  ["months", "month"],
  ["monthdays", "day"],
  ["hours", "hour"],
  ["minutes", "minute"],
  ["seconds", "second"],
  ["yeardays", "yearDay"],
  ["weekyears", "weekYear"],
  ["weeks", "week"],
  ["weekdays", "weekDay"],
] as const;

interface FieldRange extends Range {
  readonly field: keyof CalendarFields;
}

/** A parsed date_spec: the range of each field that it restricts, most significant first. */
export type DateSpec = readonly FieldRange[];

/** Stands for an invalid range. It has always ended, so it neither matches nor lies ahead. */
const INVALID_RANGE: Range = { from: -Infinity, to: -Infinity };

/** Parses each element once. Unknown attributes are ignored. */
export const dateSpecOf = memoize(
  ({ attributes }: Element): DateSpec =>
    PATTERN_FIELDS.flatMap(([attribute, field]) => {
      const written = attributes[attribute];
      return written === undefined ? [] : [{ field, ...(parseRange(written) ?? INVALID_RANGE) }];
    }),
);

/** A time matches if each of its fields is in its range. */
export function specMatches(spec: DateSpec, { nowEpochSeconds, zoneMinutes }: Clock): boolean {
  const time = calendarFields(nowEpochSeconds, zoneMinutes);
  return spec.every(({ field, from, to }) => from <= time[field] && time[field] <= to);
}

/** The next second at which `specMatches` may change its result: the next full minute, unless seconds are restricted. */
export function nextPossibleChange(spec: DateSpec, nowEpochSeconds: number): number {
  const resolutionSeconds = spec.some(({ field }) => field === "second") ? 1 : 60;
  return (Math.floor(nowEpochSeconds / resolutionSeconds) + 1) * resolutionSeconds;
}

/** A date_spec lies ahead if one of its ranges has yet to begin, and all more significant ones match. */
export function liesAhead(spec: DateSpec, clock: Clock): boolean {
  const time = calendarFields(clock.nowEpochSeconds, clock.zoneMinutes);
  return spec.some(({ field, from }, position) => time[field] < from && specMatches(spec.slice(0, position), clock));
}

/** Parses "9", "9-17", "9-" or "-17". */
export function parseRange(text: string): Range | undefined {
  const [, from = "", dash, to = ""] = /^(\d*)(-)?(\d*)$/.exec(text) ?? [];
  if (from === "" && to === "") return undefined;
  if (dash === undefined) return { from: Number(from), to: Number(from) };
  return { from: from === "" ? -Infinity : Number(from), to: to === "" ? Infinity : Number(to) };
}
