// Formats durations, counts and times. The overview uses no Intl, whose first use takes a browser 100 to 200 ms.

import { offsetMinutes, offsetText } from "../data/time-zone.ts";

export function duration(ms: number): string {
  if (ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 59_950) return `${(ms / 1_000).toFixed(1).replace(/\.0$/, "")} s`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 3_600) return twoUnits(seconds, 60, "min", "s");
  if (seconds < 86_400) return twoUnits(Math.floor(seconds / 60), 60, "h", "min");
  return twoUnits(Math.floor(seconds / 3_600), 24, "d", "h");
}

function twoUnits(small: number, ratio: number, largeUnit: string, smallUnit: string): string {
  const rest = small % ratio;
  return `${Math.floor(small / ratio)} ${largeUnit}${rest === 0 ? "" : ` ${rest} ${smallUnit}`}`;
}

/** `12,345`, of a whole number. */
export function thousands(count: number): string {
  return `${count}`.replace(/\B(?=(\d{3})+$)/g, ",");
}

/** `3 nodes`, `1 node`. */
export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${thousands(count)} ${count === 1 ? noun : plural}`;
}

let collator: Intl.Collator | undefined;

/** Sorts `n2` before `n10`. */
export function compareNames(a: string, b: string): number {
  collator ??= new Intl.Collator("en", { numeric: true });
  return collator.compare(a, b);
}

/** The day and the time of day in the chosen time zone. */
function wallClock(date: Date) {
  const [, day, month, year, time = ""] = new Date(date.getTime() + offsetMinutes(date) * 60_000)
    .toUTCString()
    .split(" ");
  return { day: `${month} ${Number(day)}`, year, time };
}

/** `09:05:00`, in the chosen time zone. */
export function clock(date: Date): string {
  return wallClock(date).time;
}

/** In the chosen time zone, with the date unless it is today. */
export function Time({ epochMs }: { epochMs: number }) {
  const date = new Date(epochMs);
  const { day, year, time } = wallClock(date);
  const today = wallClock(new Date());
  return (
    <time dateTime={date.toISOString()} title={`${day}, ${year}, ${time} ${offsetText(date)}`}>
      {day === today.day && year === today.year ? time : `${day}, ${time}`}
    </time>
  );
}
