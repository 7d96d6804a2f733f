// Pending requests to a node's state machine: record replacements, vetoes and operator actions.

import type { NodeInput, RequestOutcome } from "../services/messages.ts";
import type { EventQueue } from "../sim/queue.ts";
import type { SimulatedHost } from "./host.ts";

export class PendingRequests {
  readonly #queue: EventQueue;
  readonly #waiting = new Map<string, (outcome: RequestOutcome) => void>();
  #count = 0;

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  /** Never resolves if the node dies first. */
  send(node: SimulatedHost, input: (id: string) => NodeInput): Promise<RequestOutcome> {
    this.#count += 1;
    const id = `request-${this.#count}`;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      node.life?.input(input(id));
    });
  }

  resolve(id: string, outcome: RequestOutcome): void {
    const resolve = this.#waiting.get(id);
    if (resolve === undefined) return;
    this.#waiting.delete(id);
    this.#queue.yield();
    resolve(outcome);
  }
}
