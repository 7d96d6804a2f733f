// A member's lease links: one to each remote node whose lease it renews. A link that breaks or falls silent is dialled
// again.

import type { LinkEffect, LinkId, LinkInput, RemoteEndpoint } from "../../remote/contract.ts";
import { LEASE_REQUEST_INTERVAL_MS, type LeaseOrder, type LeaseRequest } from "../../remote/lease-contract.ts";

/** The interval at which all links are checked, with a single timer. */
const SWEEP_INTERVAL_MS = 250;
const SILENCE_MS = 3 * LEASE_REQUEST_INTERVAL_MS;

export interface LeaseLinksDeps {
  nextLinkId(): LinkId;
  emit(effect: LinkEffect): void;
}

interface LeaseLink {
  readonly endpoint: RemoteEndpoint;
  id: LinkId | undefined;
  dialAtMs: number;
  /** The last request for a lease on this link. */
  request: LeaseRequest | undefined;
}

export class LeaseLinks {
  readonly #deps: LeaseLinksDeps;
  readonly #byNode = new Map<string, LeaseLink>();
  readonly #byId = new Map<LinkId, LeaseLink>();
  #sweepAtMs = 0;

  constructor(deps: LeaseLinksDeps) {
    this.#deps = deps;
  }

  get deadlineMs(): number | undefined {
    return this.#byNode.size > 0 ? this.#sweepAtMs : undefined;
  }

  owns(id: LinkId): boolean {
    return this.#byId.has(id);
  }

  requestOf(node: string): LeaseRequest | undefined {
    return this.#byNode.get(node)?.request;
  }

  get nodes(): string[] {
    return [...this.#byNode.keys()];
  }

  /** Keeps or adds a link to each of these endpoints, and closes all other links. */
  keep(endpoints: ReadonlyMap<string, RemoteEndpoint>): void {
    for (const [node, link] of this.#byNode) {
      const wanted = endpoints.get(node);
      if (wanted?.server === link.endpoint.server && wanted.port === link.endpoint.port) continue;
      this.#close(link);
      this.#byNode.delete(node);
    }

    for (const [node, endpoint] of endpoints) {
      if (this.#byNode.has(node)) continue;
      this.#byNode.set(node, { endpoint, id: undefined, dialAtMs: 0, request: undefined });
      this.#sweepAtMs = 0;
    }
  }

  wake(nowMs: number): void {
    if (this.#sweepAtMs > nowMs) return;

    this.#sweepAtMs = nowMs + SWEEP_INTERVAL_MS;
    for (const link of this.#byNode.values()) {
      if (link.dialAtMs > nowMs) continue;
      this.#close(link);
      link.id = this.#deps.nextLinkId();
      link.dialAtMs = nowMs + SILENCE_MS;
      this.#byId.set(link.id, link);
      this.#deps.emit({ type: "link-dial", link: link.id, endpoint: link.endpoint });
    }
  }

  /** Handles an event of a link. Returns the node's name if the event is a request for a lease. */
  receive(input: LinkInput, nowMs: number): string | undefined {
    const link = this.#byId.get(input.link);
    if (link === undefined) return undefined;

    const { node } = link.endpoint;
    if (input.type === "link-opened") this.send(node, { type: "lease-offer" });
    else if (input.type === "link-closed") {
      this.#forget(link);
      link.dialAtMs = nowMs;
    } else if (input.message.type === "lease-request") {
      link.request = input.message;
      link.dialAtMs = nowMs + SILENCE_MS;
      return node;
    }
    return undefined;
  }

  send(node: string, message: LeaseOrder): void {
    const id = this.#byNode.get(node)?.id;
    if (id !== undefined) this.#deps.emit({ type: "link-send", link: id, message });
  }

  #close(link: LeaseLink): void {
    if (link.id !== undefined) this.#deps.emit({ type: "link-close", link: link.id });
    this.#forget(link);
  }

  #forget(link: LeaseLink): void {
    if (link.id !== undefined) this.#byId.delete(link.id);
    link.id = undefined;
    link.request = undefined;
  }
}
