// Value types of attributes, which the grammar assigns.
// Source: the data types of Pacemaker's schemas 3.x and 4.0, and "Pacemaker Explained" for durations.

import { parseIntervalMs, parseIsoDuration, parseMilliseconds } from "../values/duration.ts";
import { parseInstant } from "../values/iso8601.ts";
import { parseRange } from "../values/rule-dates.ts";
import { parseBoolean } from "../values/text.ts";

/** `wanted` completes the message "… is not". */
export interface ValueKind {
  readonly wanted: string;
  accepts(value: string): boolean;
  /** The allowed keywords of an enumeration, for "did you mean". */
  readonly words?: readonly string[];
  /** Defines an id, which must be unique in the configuration. */
  readonly defines?: boolean;
  /** Names one of these elements by id. */
  readonly refersTo?: readonly string[];
}

export const TEXT: ValueKind = { wanted: "any text", accepts: () => true };

export const NAME: ValueKind = { wanted: "a text that is not empty", accepts: (value) => value.trim() !== "" };

/** XML's NCName. */
const NC_NAME = /^[\p{L}_][\p{L}\p{N}\p{M}._\-\u00b7]*$/u;

export const ID: ValueKind = {
  wanted: "an id, which begins with a letter or _ and continues with letters, digits, dots, - and _",
  accepts: (value) => NC_NAME.test(value),
  defines: true,
};

export function reference(...elements: readonly string[]): ValueKind {
  return { wanted: "an id", accepts: (value) => value !== "", refersTo: elements };
}

export function oneOf(...words: readonly string[]): ValueKind {
  return { wanted: `one of ${words.join(", ")}`, accepts: (value) => words.includes(value), words };
}

/** XML Schema's boolean. */
export const BOOLEAN: ValueKind = oneOf("true", "false", "1", "0");

/** Any spelling of a boolean that Pacemaker accepts in options. */
export const LOOSE_BOOLEAN: ValueKind = {
  wanted: "true or false",
  accepts: (value) => parseBoolean(value) !== undefined,
  words: ["true", "false"],
};

export const INTEGER: ValueKind = { wanted: "a whole number", accepts: (value) => /^\s*[+-]?\d{1,18}\s*$/.test(value) };

export const COUNT: ValueKind = {
  wanted: "a whole number of at least 0",
  accepts: (value) => /^\s*\+?\d{1,15}\s*$/.test(value),
};

export const POSITIVE: ValueKind = {
  wanted: "a whole number of at least 1",
  accepts: (value) => /^\s*\+?0*[1-9]\d{0,14}\s*$/.test(value),
};

export const SCORE: ValueKind = {
  wanted: "a score: a whole number, INFINITY or -INFINITY",
  accepts: (value) => /^\s*[+-]?\d{1,18}\s*$/.test(value) || /^[+-]?INFINITY$/.test(value),
};

/** A score in an option: node health colours are allowed, and decimals are ignored. */
export const OPTION_SCORE: ValueKind = {
  wanted: SCORE.wanted,
  accepts: (value) => SCORE.accepts(value) || /^[+-]?\d{1,15}\.\d{0,15}$|^(red|yellow|green)$/i.test(value),
};

export const DURATION: ValueKind = {
  wanted: 'a duration, such as "20s", "500ms", "5min" or "PT1H"',
  accepts: (value) =>
    value.startsWith("P") ? parseIsoDuration(value) !== undefined : (parseMilliseconds(value) ?? -1) >= 0,
};

/** An operation interval; 0 for a non-recurring one. */
export const INTERVAL: ValueKind = {
  wanted: DURATION.wanted,
  accepts: (value) => DURATION.accepts(value) && parseIntervalMs(value) >= 0,
};

export const INSTANT: ValueKind = {
  wanted: 'a valid date, such as "2026-03-01" or "2026-03-01 08:00:00"',
  accepts: (value) => parseInstant(value) !== undefined,
};

export const CALENDAR_RANGE: ValueKind = {
  wanted: 'a number or a range, such as "9" or "9-17". For several of them write several date expressions',
  accepts: (value) => parseRange(value) !== undefined,
};

export const WEEKDAYS: ValueKind = {
  wanted: 'a day or a range of days, such as "6" or "1-5": 1 is Monday, and 7 is Sunday',
  accepts: CALENDAR_RANGE.accepts,
};

export const DEVICE_LIST: ValueKind = {
  wanted: "a comma-separated list of fence device ids",
  accepts: (value) => /^[a-zA-Z0-9_.-]+(,[a-zA-Z0-9_.-]+)*$/.test(value),
};
