// Searches the event history of all members and merges the results.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { EventQuery } from "../../protocol/peer/events.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { PeerRpc } from "./peer-rpc.ts";

/** Concurrent searches for peers; each reads some megabytes. Further requests get no response. */
const MAX_SEARCHES = 4;
/** Each member records a view change itself. Equal events within this time count as one. */
const DUPLICATE_WINDOW_MS = 2_000;

export function serveEvents(rpc: PeerRpc, find: (query: EventQuery) => Promise<readonly ClusterEvent[]>): void {
  let searches = 0;
  rpc.serve("events", async ({ question }, from) => {
    if (from === rpc.self) return { events: await find(question) };
    if (searches >= MAX_SEARCHES) return undefined;
    searches += 1;
    try {
      return { events: await find(question) };
    } finally {
      searches -= 1;
    }
  });
}

/** The matching events, oldest first, and the members that did not respond. */
export async function collectEvents(
  rpc: PeerRpc,
  question: EventQuery,
): Promise<{ readonly events: readonly ClusterEvent[]; readonly silent: readonly NodeId[] }> {
  const responses = await rpc.callAll("events", { question });
  const lastSeenMs = new Map<string, number>();
  const events = responses
    .flatMap(({ result }) => result?.events ?? [])
    .sort((one, other) => one.epochMs - other.epochMs)
    .filter(({ epochMs, code, text }) => {
      const key = `${code} ${text}`;
      const before = lastSeenMs.get(key);
      lastSeenMs.set(key, epochMs);
      return before === undefined || epochMs - before > DUPLICATE_WINDOW_MS;
    });
  const silent = responses.filter(({ result }) => result === undefined).map(({ from }) => from);
  return { events: events.slice(-question.limit), silent };
}
