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
