// Date expressions of rules: periods between instants, and calendar patterns (date_spec).

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { addDuration, calendarFields, parseZonedInstant, type ZonedInstant } from "./iso8601.ts";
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
    return pattern !== undefined && missedRange(pattern, clock) === undefined;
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

/** Parses "9", "9-17", "9-" or "-17". */
export function parseRange(text: string): Range | undefined {
  const [, from = "", dash, to = ""] = /^(\d*)(-)?(\d*)$/.exec(text) ?? [];
  if (from === "" && to === "") return undefined;
  if (dash === undefined) return { from: Number(from), to: Number(from) };
  return { from: from === "" ? -Infinity : Number(from), to: to === "" ? Infinity : Number(to) };
}
