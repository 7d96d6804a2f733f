// Searches the event history of all members and merges the results.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { EventQuery } from "../../protocol/peer/events.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { PeerRpc } from "./peer-rpc.ts";

/** Concurrent searches for peers; each reads some megabytes. Further requests get no response. */
const MAX_SEARCHES = 4;
/** Each member records a view change itself. Equal events within this time count as one. */
const DUPLICATE_WINDOW_MS = 2_000;

/** Resolves with undefined while the history is disabled. This node then counts as silent. */
export type EventSearch = (query: EventQuery) => Promise<readonly ClusterEvent[] | undefined>;

export function serveEvents(rpc: PeerRpc, find: EventSearch): void {
  const search = (query: EventQuery) => find(query).then((events) => events && { events: events.map(packed) });
  let searches = 0;
  rpc.serve("events", async ({ question }, from) => {
    if (from === rpc.self) return await search(question);
    if (searches >= MAX_SEARCHES) return undefined;
    searches += 1;
    try {
      return await search(question);
    } finally {
      searches -= 1;
    }
  });
}

/**
 * Converts an event to the format that peers expect, which has neither `resources` nor `plugin`. The list is joined
 * into `resource` with spaces, which no id contains.
 */
function packed({ resources, plugin: _, ...event }: ClusterEvent): ClusterEvent {
  return resources === undefined ? event : { ...event, resource: resources.join(" ") };
}

function unpacked(event: ClusterEvent): ClusterEvent {
  const { resource, ...rest } = event;
  return event.kind === "recovery" && resource?.includes(" ") ? { ...rest, resources: resource.split(" ") } : event;
}

export type RecordedEvent = ClusterEvent & { readonly recordedBy: string[] };

/** Oldest first. */
export function mergeEvents(histories: ReadonlyMap<string, readonly ClusterEvent[]>): RecordedEvent[] {
  const all = [...histories].flatMap(([by, events]) => events.map((event) => ({ by, event })));
  const latest = new Map<string, RecordedEvent>();
  const merged: RecordedEvent[] = [];
  for (const { by, event } of all.sort((one, other) => one.event.epochMs - other.event.epochMs)) {
    const key = `${event.code} ${event.node} ${event.text}`;
    // Up to 0.4.0, coordinators record events of this kind. Two equal ones come from two sides of a partition.
    const same = event.kind === "recovery" ? undefined : latest.get(key);
    // What one node recorded twice has happened twice.
    if (same !== undefined && event.epochMs - same.epochMs <= DUPLICATE_WINDOW_MS && !same.recordedBy.includes(by)) {
      same.recordedBy.push(by);
      continue;
    }
    const recorded = { ...event, recordedBy: [by] };
    latest.set(key, recorded);
    merged.push(recorded);
  }
  return merged;
}

/** The matching events, oldest first, and the members that did not respond. */
export async function collectEvents(
  rpc: PeerRpc,
  question: EventQuery,
  nameOf: (id: NodeId) => string,
): Promise<{ readonly events: readonly RecordedEvent[]; readonly silent: readonly string[] }> {
  const responses = await Promise.all(
    rpc.members.map(async (from) => ({
      from,
      result: await rpc.call(from, "events", { question }),
    })),
  );

  const histories = new Map(responses.map(({ from, result }) => [nameOf(from), result?.events.map(unpacked) ?? []]));
  const silent = responses.filter(({ result }) => result === undefined).map(({ from }) => nameOf(from));
  return { events: mergeEvents(histories).slice(-question.limit), silent };
}
