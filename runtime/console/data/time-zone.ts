// The time zone in which the page shows all times. The browser's own and UTC need no Intl, whose first use is slow.

import { computed, signal } from "@preact/signals";
import { withStorage } from "./storage.ts";

const KEY = "systole-time-zone";

/** An IANA name; undefined for the browser's zone. */
export const timeZone = signal(usable(withStorage((storage) => storage.getItem(KEY))));

const offsetFormat = computed(
  () => new Intl.DateTimeFormat("en", { timeZone: timeZone.value, timeZoneName: "longOffset" }),
);

export function chooseTimeZone(name: string): void {
  timeZone.value = usable(name);
  withStorage((storage) => storage.setItem(KEY, name));
}

/** The name, if the browser knows that zone. An update of the browser may have dropped a stored name. */
function usable(name: string | null | undefined): string | undefined {
  return name && (name === "UTC" || Intl.supportedValuesOf("timeZone").includes(name)) ? name : undefined;
}

/** The chosen zone's offset from UTC at that date, so that summer time is right for past events too. */
export function offsetMinutes(date: Date): number {
  if (timeZone.value === undefined) return -date.getTimezoneOffset();
  if (timeZone.value === "UTC") return 0;
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(offsetFormat.value.format(date)) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}

/** `UTC+05:30`, or `UTC`. */
export function offsetText(date: Date): string {
  const minutes = offsetMinutes(date);
  const amount = new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
  return minutes === 0 ? "UTC" : `UTC${minutes < 0 ? "-" : "+"}${amount}`;
}
