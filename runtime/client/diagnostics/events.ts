// Queries the event history. The connected node collects it from all members.

import { given } from "../../kernel/objects.ts";
import { recordedIds } from "../../model/cib/implicit-resources.ts";
import { findAnyNode, findResource } from "../../model/edits/plan.ts";
import { orThrow } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { MAX_EVENTS } from "../../protocol/peer/events.ts";
import type { Connection } from "../connection.ts";
import { queryCib } from "../session.ts";

/** The node waits at most half of this for its peers. */
export const EVENTS_TIMEOUT_MS = 15_000;
/** The number of pages of events is limited, because every node reads its whole history for each page. */
const MAX_PAGES = 20;

export interface EventQuery {
  /** Includes the members of a group or clone. */
  readonly resource?: string | undefined;
  readonly node?: string | undefined;
  readonly text?: string | undefined;
  readonly sinceEpochMs?: number;
  readonly untilEpochMs?: number;
  /** The maximum number of events. The newest are kept. */
  readonly limit?: number;
}

/** Oldest first. `silent` lists the nodes that did not respond. */
export async function queryEvents(connection: Connection, query: EventQuery = {}): Promise<ApiResult<"events">> {
  const { resource, text, sinceEpochMs = 0, untilEpochMs = Date.now(), limit = MAX_EVENTS } = query;
  const { cib } = await queryCib(connection);
  const place = resource === undefined ? undefined : findResource(cib, resource);
  const resources =
    place && "element" in place ? recordedIds(place.element) : resource === undefined ? undefined : [resource];
  const node = query.node === undefined ? undefined : orThrow(findAnyNode(cib, query.node)).name;

  const filter = {
    sinceEpochMs,
    untilEpochMs,
    ...given({ resources, node, text }),
    limit: Math.min(limit, MAX_EVENTS),
  };

  const found = await connection.call("events", filter, { timeoutMs: EVENTS_TIMEOUT_MS });
  // A deleted resource may still have events, so an unknown name is an error only if no event was found.
  if (place !== undefined && found.events.length === 0) orThrow(place);
  return found;
}

/** Reads the events page by page, from the newest back. The result's `sinceEpochMs` says how far it got. */
export async function readEventHistory(connection: Connection, sinceEpochMs: number, toEpochMs: number) {
  const silent = new Set<string>();
  let events: ApiResult<"events">["events"] = [];
  let untilEpochMs = toEpochMs;

  for (let pages = 0; pages < MAX_PAGES && untilEpochMs >= sinceEpochMs; pages += 1) {
    const query = { sinceEpochMs, untilEpochMs, limit: MAX_EVENTS };
    const page = await connection.call("events", query, { timeoutMs: EVENTS_TIMEOUT_MS });
    for (const node of page.silent) silent.add(node);

    const oldestMs = page.events[0]?.epochMs;
    if (oldestMs === undefined || page.events.length < MAX_EVENTS)
      return { events: [...page.events, ...events], silent, sinceEpochMs };

    // The limit may have cut through the oldest millisecond, so the next page reads that again.
    const newer = page.events.filter(({ epochMs }) => epochMs > oldestMs);
    events = [...(newer.length > 0 ? newer : page.events), ...events];
    untilEpochMs = newer.length > 0 ? oldestMs : oldestMs - 1;
  }
  return { events, silent, sinceEpochMs: untilEpochMs + 1 };
}
