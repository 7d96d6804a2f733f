// Formats alert timestamps by `timestamp-format`: date(1) syntax, plus %N or %6N for fractions (Pacemaker Explained,
// "Alert Meta-Attributes").

import { calendarFields, type ZoneOffset, zoneMinutesAt } from "../../model/values/iso8601.ts";

/** Pacemaker's default. */
export const DEFAULT_TIMESTAMP_FORMAT = "%H:%M:%S.%6N";
/** A longer result becomes empty, as in Pacemaker. */
export const MAX_TIMESTAMP_CHARACTERS = 128;

const DAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const MONTHS = [
  ...["January", "February", "March", "April", "May", "June"],
  ...["July", "August", "September", "October", "November", "December"],
];

const padded = (value: number, width = 2): string => `${value}`.padStart(width, "0");

/** `%z` and, with colons, `%:z`, `%::z` and `%:::z`. */
function zoneText(zoneMinutes: number, colons: number): string {
  const minutes = Math.abs(zoneMinutes);
  const parts = [padded(Math.floor(minutes / 60)), padded(minutes % 60), ...(colons === 2 ? ["00"] : [])];
  const shown = colons === 3 && minutes % 60 === 0 ? parts.slice(0, 1) : parts;
  return `${zoneMinutes < 0 ? "-" : "+"}${shown.join(colons === 0 ? "" : ":")}`;
}

/** Composite specifiers in the C locale. */
const COMPOSED: Readonly<Record<string, string>> = {
  c: "%a %b %e %H:%M:%S %Y",
  D: "%m/%d/%y",
  F: "%Y-%m-%d",
  h: "%b",
  r: "%I:%M:%S %p",
  R: "%H:%M",
  T: "%H:%M:%S",
  x: "%m/%d/%y",
  X: "%H:%M:%S",
};

/** A number with its default width and padding, or a text. */
type Part = readonly [value: number, width: number, fill: "0" | " "] | string;

/** `weekDay` is 0 on the day that starts a week. */
function weekOfYear(yearDay: number, weekDay: number): number {
  return Math.floor((yearDay + 6 - weekDay) / 7);
}

/** Undefined for an unknown specifier. */
function partOf(letter: string, epochMs: number, zoneMinutes: number, colons: number): Part | undefined {
  const epochSeconds = Math.floor(epochMs / 1000);
  const at = calendarFields(epochSeconds, zoneMinutes);
  const hour = at.hour % 12 === 0 ? 12 : at.hour % 12;
  const parts: Readonly<Record<string, Part>> = {
    a: (DAYS[at.weekDay - 1] ?? "").slice(0, 3),
    A: DAYS[at.weekDay - 1] ?? "",
    b: (MONTHS[at.month - 1] ?? "").slice(0, 3),
    B: MONTHS[at.month - 1] ?? "",
    C: [Math.floor(at.year / 100), 2, "0"],
    d: [at.day, 2, "0"],
    e: [at.day, 2, " "],
    g: [at.weekYear % 100, 2, "0"],
    G: [at.weekYear, 4, "0"],
    H: [at.hour, 2, "0"],
    I: [hour, 2, "0"],
    j: [at.yearDay, 3, "0"],
    k: [at.hour, 2, " "],
    l: [hour, 2, " "],
    m: [at.month, 2, "0"],
    M: [at.minute, 2, "0"],
    n: "\n",
    p: at.hour < 12 ? "AM" : "PM",
    P: at.hour < 12 ? "am" : "pm",
    q: [Math.ceil(at.month / 3), 1, "0"],
    s: [epochSeconds, 1, "0"],
    S: [at.second, 2, "0"],
    t: "\t",
    u: [at.weekDay, 1, "0"],
    U: [weekOfYear(at.yearDay, at.weekDay % 7), 2, "0"],
    V: [at.week, 2, "0"],
    w: [at.weekDay % 7, 1, "0"],
    W: [weekOfYear(at.yearDay, at.weekDay - 1), 2, "0"],
    y: [at.year % 100, 2, "0"],
    Y: [at.year, 4, "0"],
    z: zoneText(zoneMinutes, colons),
    Z: zoneMinutes === 0 ? "UTC" : zoneText(zoneMinutes, 0),
    "%": "%",
  };
  return Object.hasOwn(parts, letter) ? parts[letter] : undefined;
}

/** Flags of date(1): - no padding, _ spaces, 0 zeros, ^ upper case, # opposite case. */
function flagged(part: Part, flags: string, width: string): string {
  const isText = typeof part === "string";
  const text = isText ? part : `${part[0]}`;
  const cased = flags.includes("^") ? text.toUpperCase() : flags.includes("#") ? otherCase(text) : text;
  const usual = isText ? " " : part[2];
  const fill = [...flags].findLast((flag) => "-_0".includes(flag));
  if (fill === "-") return cased;
  const most = Math.min(width === "" ? (isText ? 0 : part[1]) : Number(width), MAX_TIMESTAMP_CHARACTERS);
  return cased.padStart(most, fill === "_" ? " " : fill === "0" ? "0" : width !== "" && !isText ? "0" : usual);
}

function otherCase(text: string): string {
  return text === text.toUpperCase() ? text.toLowerCase() : text.toUpperCase();
}

/** Unknown specifiers are kept as written. */
export function formatTimestamp(format: string, epochMs: number, zone: ZoneOffset): string {
  const zoneMinutes = zoneMinutesAt(zone, Math.floor(epochMs / 1000));
  const composed = format
    .slice(0, MAX_TIMESTAMP_CHARACTERS)
    .replace(/%([%A-Za-z])/g, (whole, letter: string) => COMPOSED[letter] ?? whole);
  const text = composed.replace(
    /%([-_0^#]*)(\d{0,4})(:{0,3})[EO]?([A-Za-z%])/g,
    (whole, flags: string, width: string, colons: string, letter: string) => {
      if (letter === "N") {
        const micros = padded((((epochMs % 1000) + 1000) % 1000) * 1000, 6);
        return micros.slice(0, width === "" ? 6 : Math.min(Number(width), 6));
      }
      const part = partOf(letter, epochMs, zoneMinutes, colons.length);
      return part === undefined || (colons !== "" && letter !== "z") ? whole : flagged(part, flags, width);
    },
  );
  return text.length > MAX_TIMESTAMP_CHARACTERS ? "" : text;
}
