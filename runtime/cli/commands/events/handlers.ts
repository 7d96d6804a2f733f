// `systole events`: parses the time range and prints the events.

import { queryEvents } from "../../../client/diagnostics/events.ts";
import { asLines } from "../../../model/one-line.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { formatInstant, parseInstant } from "../../../model/values/iso8601.ts";
import { SystoleError } from "../../../os/errors.ts";
import { localZone } from "../../../os/time-zone.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";

export interface EventOptions extends SessionOptions {
  readonly resource?: string;
  readonly node?: string;
  readonly text?: string;
  readonly since: string;
  readonly until?: string;
  readonly limit: string;
}

export async function showEvents(io: CliIo, options: EventOptions): Promise<void> {
  const query = { ...options, ...timeOf(options), limit: parseLimit(options.limit) };
  const { events, silent } = await withClient(io, options, (client) => queryEvents(client, query));
  if (options.json) return io.out(`${JSON.stringify({ events, silent })}\n`);
  const lines = events.length === 0 ? ["No events in that period."] : events.map(lineOf);
  const missing = silent.length === 0 ? [] : [`No answer from ${silent.join(", ")}: their events are missing.`];
  io.out(asLines([...lines, ...missing]));
}

export function timeOf({ since, until }: Pick<EventOptions, "since" | "until">): {
  readonly sinceEpochMs: number;
  readonly untilEpochMs: number;
} {
  const nowEpochMs = Date.now();
  const untilEpochMs = until === undefined ? nowEpochMs : parseTime(until, nowEpochMs);
  return { sinceEpochMs: parseTime(since, nowEpochMs), untilEpochMs };
}

/** Parses a date, or a duration before now. */
function parseTime(text: string, nowEpochMs: number): number {
  // A number of up to four digits is not read as a duration.
  const ago = /^\d{1,4}$/.test(text) ? undefined : parseMilliseconds(text);
  if (ago !== undefined) return Math.max(0, nowEpochMs - ago);
  const moment = parseInstant(text, localZone);
  if (moment !== undefined) return moment * 1000;
  const message = `"${text}" is not a time. Write a date such as "2026-12-19 22:00", or how long ago, such as 12h.`;
  throw new SystoleError("invalid-date", message);
}

function parseLimit(text: string): number {
  const limit = /^\d{1,9}$/.test(text) ? Number(text) : 0;
  if (limit > 0) return limit;
  throw new SystoleError("usage", `"${text}" is not a number of events. Give a whole number of at least 1.`);
}

export function lineOf({ epochMs, severity, text }: ApiResult<"events">["events"][number]): string {
  const mark = severity === "info" ? "" : `${severity}: `;
  return `${formatInstant(Math.floor(epochMs / 1000))}  ${mark}${text}`;
}
