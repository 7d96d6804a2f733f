// What `systole events` does: asks one node, which asks the others.

import type { Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { findAnyNode, findResource } from "../../../model/edits/plan.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { formatInstant, parseInstant } from "../../../model/values/iso8601.ts";
import { EXIT } from "../../../os/errors.ts";
import { localZone } from "../../../os/time-zone.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import { MAX_EVENTS } from "../../../protocol/peer/events.ts";
import { primitiveIds } from "../../../services/scheduler/explain/remedies/goal.ts";
import { CliFailure, refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { printable } from "../../render/text.ts";
import { queryCib, type SessionOptions, withClient } from "../../session.ts";

/** The node waits for the others no longer than half of this. */
const TIMEOUT_MS = 15_000;

/** What the command was asked. */
export interface EventOptions extends SessionOptions {
  readonly resource?: string;
  readonly node?: string;
  readonly text?: string;
  readonly since: string;
  readonly until?: string;
  readonly limit: string;
}

type Told = ApiResult<"events">["events"][number];

/** Prints the events, the latest last. */
export async function showEvents(io: CliIo, options: EventOptions): Promise<void> {
  const time = timeOf(options);
  const limit = limitOf(options.limit);
  const { resource, node, text } = options;
  const { events, silent } = await withClient(io, options, async (client) => {
    const { cib } = await queryCib(client);
    const wanted = { ...given({ resources: idsOf(cib, resource), node: nameOf(cib, node), text }), limit };
    const found = await client.call("events", { ...time, ...wanted }, { timeoutMs: TIMEOUT_MS });
    // What was removed since may still have a history; what never was has none.
    const place = resource === undefined || found.events.length > 0 ? undefined : findResource(cib, resource);
    if (place !== undefined && "refused" in place) throw refused("not-found", place.refused);
    return found;
  });
  if (options.json) {
    io.out(`${JSON.stringify({ events, silent })}\n`);
    return;
  }
  const lines = events.length === 0 ? ["No events in that time."] : events.map(lineOf);
  const missing =
    silent.length === 0 ? [] : [`No answer from ${silent.join(", ")}: the events of that time there are missing.`];
  io.out(`${[...lines, ...missing].join("\n")}\n`);
}

function idsOf(cib: Element, resource: string | undefined): string[] | undefined {
  if (resource === undefined) return undefined;
  const place = findResource(cib, resource);
  return "refused" in place ? [resource] : primitiveIds(place.element);
}

function nameOf(cib: Element, node: string | undefined): string | undefined {
  if (node === undefined) return undefined;
  const found = findAnyNode(cib, node);
  if ("refused" in found) throw refused("not-found", found.refused);
  return found.name;
}

/** The time that is meant. */
export function timeOf({ since, until }: Pick<EventOptions, "since" | "until">): {
  readonly sinceEpochMs: number;
  readonly untilEpochMs: number;
} {
  const nowEpochMs = Date.now();
  const untilEpochMs = until === undefined ? nowEpochMs : momentOf(until, nowEpochMs);
  return { sinceEpochMs: momentOf(since, nowEpochMs), untilEpochMs };
}

/** A date, or a length of time before now. */
function momentOf(text: string, nowEpochMs: number): number {
  const ago = /^\d{1,4}$/.test(text) ? undefined : parseMilliseconds(text);
  if (ago !== undefined) return Math.max(0, nowEpochMs - ago);
  const moment = parseInstant(text, localZone);
  if (moment !== undefined) return moment * 1000;
  const said = `"${text}" is not a time. Write a date such as "2026-12-19 22:00", or how long ago, such as 12h.`;
  throw new CliFailure("invalid-date", EXIT.usage, said);
}

function limitOf(text: string): number {
  const limit = /^\d{1,9}$/.test(text) ? Number(text) : 0;
  if (limit > 0) return Math.min(limit, MAX_EVENTS);
  throw new CliFailure("usage", EXIT.usage, `"${text}" is not a number of events. Give a whole number of at least 1.`);
}

/** An event as people read it. */
export function lineOf({ epochMs, severity, text }: Told): string {
  const mark = severity === "info" ? "" : `${severity}: `;
  return `${formatInstant(Math.floor(epochMs / 1000))}  ${mark}${printable(text)}`;
}
