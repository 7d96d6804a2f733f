// In-memory buffer of this node's recent events, with subscriptions to new ones. The exception of a listener ends the
// node, so code that only observes attaches through node/observers.ts instead.

import type { ClusterEvent } from "../../services/messages.ts";

const KEPT_EVENTS = 500;

export interface EventListener {
  event?(event: ClusterEvent): void;
  /** The CIB or the quorum state has changed. */
  changed(): void;
}

export class EventLog {
  readonly #listeners = new Set<EventListener>();
  #kept: ClusterEvent[] = [];

  /** Returns a function that unsubscribes. */
  listen(listener: EventListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Oldest first. */
  recent(count: number): readonly ClusterEvent[] {
    return count === 0 ? [] : this.#kept.slice(-Math.min(count, KEPT_EVENTS));
  }

  add(event: ClusterEvent): void {
    this.#kept.push(event);
    if (this.#kept.length >= 2 * KEPT_EVENTS) this.#kept = this.#kept.slice(-KEPT_EVENTS);
    for (const listener of this.#listeners) listener.event?.(event);
  }

  changed(): void {
    for (const listener of this.#listeners) listener.changed();
  }
}
