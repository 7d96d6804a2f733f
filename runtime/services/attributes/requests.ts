// Routes this node's requests for transient attributes, and follows them across view changes.
//
// A request goes to the node whose attribute it sets. That node orders all writes of its attributes, and its copy of
// them is the one that counts after a partition. The coordinator stands in for a node that is absent.

import type { RefusalCode } from "../../kernel/error-codes.ts";
import type { NodeId, View } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import type { RequestOutcome, ServiceMessage, ServiceRequest } from "../messages.ts";

/** Covers the detection of a lost member, and the next view. */
export const ATTRIBUTE_TIMEOUT_MS = 30_000;

export type AttributeRequest = Extract<ServiceRequest, { request: "attribute" }>;
type Member = View["members"][number];

export interface AttributeRequestsDeps {
  readonly send: (to: NodeId, message: ServiceMessage) => void;
  readonly respond: (requestId: string, outcome: RequestOutcome) => void;
}

interface Pending {
  readonly request: AttributeRequest;
  /** The member whose attribute is set; undefined for a remote or unknown node. */
  readonly owner: NodeId | undefined;
  readonly deadlineMs: number;
  /** The member to which the request was last sent. */
  handler: Member | undefined;
}

export class AttributeRequests {
  readonly #deps: AttributeRequestsDeps;
  /** Oldest first. */
  readonly #pending = new Map<string, Pending>();

  constructor(deps: AttributeRequestsDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#pending.size;
  }

  deadlineMs(): number | undefined {
    return this.#pending.values().next().value?.deadlineMs;
  }

  /** `standing` must be established. */
  submit(request: AttributeRequest, owner: NodeId | undefined, standing: QuorumState, nowMs: number): void {
    if (this.#pending.has(request.id)) return;
    const pending = { request, owner, deadlineMs: nowMs + ATTRIBUTE_TIMEOUT_MS, handler: undefined };
    this.#pending.set(request.id, pending);
    this.#route(pending, standing);
  }

  viewEstablished(standing: QuorumState): void {
    for (const pending of [...this.#pending.values()]) this.#route(pending, standing);
  }

  /** Ignores the answers to other requests. */
  answer(requestId: string, outcome: RequestOutcome): void {
    if (this.#pending.delete(requestId)) this.#deps.respond(requestId, outcome);
  }

  tick(nowMs: number): void {
    for (const { request, deadlineMs } of this.#pending.values()) {
      if (deadlineMs > nowMs) return;
      this.#giveUp(request, "timeout", `The cluster has not answered within ${ATTRIBUTE_TIMEOUT_MS} ms`);
    }
  }

  #route(pending: Pending, { view, coordinator }: QuorumState): void {
    const { request, owner, handler: earlier } = pending;
    const handler = view.members.find(({ id }) => id === owner) ?? view.members.find(({ id }) => id === coordinator);
    if (handler === undefined || (handler.id === earlier?.id && handler.incarnation === earlier.incarnation)) return;

    // An increment must not be applied twice.
    if (earlier !== undefined && request.increment !== undefined) {
      this.#giveUp(request, "coordinator-changed", "The members have changed before the cluster answered");
      return;
    }

    pending.handler = handler;
    this.#deps.send(handler.id, { type: "request", request });
  }

  #giveUp({ id, node, name }: AttributeRequest, code: RefusalCode, cause: string): void {
    const reason = `${cause}, so ${name} of ${node} may or may not be set. Check its value before you retry.`;
    this.answer(id, { outcome: "refused", code, reason });
  }
}
