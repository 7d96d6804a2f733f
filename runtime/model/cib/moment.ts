// The time at which date rules are evaluated.

import type { Element } from "../../kernel/cib/element.ts";
import { parseInstant, type ZoneOffset } from "../values/iso8601.ts";
import type { RuleInput } from "../values/rule.ts";
import { leadingInteger } from "../values/score.ts";

/** An instant, and the default time zone for dates without one. */
export type Moment = Pick<RuleInput, "nowEpochSeconds" | "zoneMinutes">;

export function momentAt(epochMs: number, zoneMinutes: ZoneOffset = 0): Moment {
  return { nowEpochSeconds: Math.floor(epochMs / 1000), zoneMinutes };
}

const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const LAST_WRITTEN = /^\w{3} (\w{3}) +(\d{1,2}) (\d\d:\d\d:\d\d) (\d{4})$/;

/** Caches the last result, because every step of a node asks for the same time. */
let lastParsed: { readonly text: string; readonly moment: Moment } | undefined;

/** The time of the last configuration change, for callers without a clock. */
export function lastWritten(cib: Element): Moment {
  const text = cib.attributes["cib-last-written"] ?? "";
  if (lastParsed?.text !== text) lastParsed = { text, moment: parseLastWritten(text) };
  return lastParsed.moment;
}

function parseLastWritten(text: string): Moment {
  const [, month = "", day = "", time, year] = LAST_WRITTEN.exec(text) ?? [];
  const date = [year, `${MONTHS.indexOf(month) + 1}`.padStart(2, "0"), day.padStart(2, "0")].join("-");
  return { nowEpochSeconds: time === undefined ? 0 : (parseInstant(`${date}T${time}Z`) ?? 0), zoneMinutes: 0 };
}

/** The time at which a saved CIB was planned. */
export function executionDate(cib: Element): number | undefined {
  const epochSeconds = leadingInteger(cib.attributes["execution-date"] ?? "") ?? 0;
  return epochSeconds > 0 ? epochSeconds : undefined;
}
