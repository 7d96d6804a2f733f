// Pending change requests of this node. After a view change each is resent to the new coordinator under the same id,
// until it is answered or times out.
//
// The outcome is "refused" only if the request cannot be in any log. A request sent in a primary view may be in one, so
// a refusal from a later non-primary view is ignored.

import type { ErrorCode } from "../error-codes.ts";
import { MESSAGE_LIMITS } from "../limits.ts";
import type { ChangeOutcome, ChangeRequest, KernelEffect } from "../messages.ts";
import { sanitizeMessage, validateValue } from "./content.ts";
import { sanitizeEdits } from "./edits.ts";

const MAX_OPEN_REQUESTS = 4096;

interface OpenRequest {
  readonly request: ChangeRequest;
  readonly deadlineMs: number;
  readonly thisViewOnly: boolean;
  sent: boolean;
  sentInPrimary: boolean;
}

/** Sanitizes a request, or returns its refusal. The coordinator validates too, but might be unable to decode it. */
export function sanitizeRequest(request: ChangeRequest): ChangeRequest | KernelEffect {
  const { id, who, why } = request;
  if (id.length === 0 || id.length > MESSAGE_LIMITS.idCharacters || validateValue("The id", id) !== undefined) {
    return refuse(id, "bad-id", `A change needs an id of 1 to ${MESSAGE_LIMITS.idCharacters} plain characters.`);
  }
  const fit = sanitizeEdits(request.edits);
  if (!fit.ok) return refuse(id, fit.code, fit.reason);
  return { ...request, edits: fit.edits, who: sanitizeMessage(who), why: sanitizeMessage(why) };
}

export class PendingChanges {
  readonly #open = new Map<string, OpenRequest>();
  readonly #timeoutMs: number;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Registers a request, or returns a refusal. */
  add(request: ChangeRequest, nowMs: number, thisViewOnly = false): KernelEffect | undefined {
    if (this.#open.has(request.id)) return undefined;
    if (this.#open.size >= MAX_OPEN_REQUESTS) {
      return refuse(
        request.id,
        "busy",
        `${MAX_OPEN_REQUESTS} changes are already pending on this node. Try again later.`,
      );
    }
    const deadlineMs = nowMs + this.#timeoutMs;
    // A tentative change may be in this node's log, so a later view must not refuse it. It is bound to this view.
    const isBound = thisViewOnly || request.acceptLoss === true;
    this.#open.set(request.id, { request, deadlineMs, thisViewOnly: isBound, sent: false, sentInPrimary: false });
    return undefined;
  }

  /** The requests to resend when a view is established, oldest first. */
  sendAll(primary: boolean): ChangeRequest[] {
    const requests: ChangeRequest[] = [];
    for (const open of this.#open.values()) {
      open.sent = true;
      open.sentInPrimary ||= primary;
      requests.push(open.request);
    }
    return requests;
  }

  /** Ends the requests that were bound to the previous view. */
  viewChanged(): KernelEffect[] {
    const effects: KernelEffect[] = [];
    for (const [id, open] of this.#open) {
      if (!open.thisViewOnly) continue;
      this.#open.delete(id);
      effects.push(this.#abort(id, open, "The view has changed."));
    }
    return effects;
  }

  markSent(id: string, primary: boolean): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    open.sent = true;
    open.sentInPrimary ||= primary;
  }

  /** Handles a coordinator's response and returns the effect for the client, if any. */
  resolve(id: string, outcome: ChangeOutcome, primary: boolean): KernelEffect | undefined {
    const open = this.#open.get(id);
    if (open === undefined) return undefined;
    if (outcome.outcome === "refused" && open.sentInPrimary && !primary) return undefined;
    this.#open.delete(id);
    return { type: "answer", requestId: id, outcome };
  }

  expire(nowMs: number): KernelEffect[] {
    const effects: KernelEffect[] = [];
    // All have the same timeout, so the oldest expire first.
    for (const [id, open] of this.#open) {
      if (open.deadlineMs > nowMs) break;
      this.#open.delete(id);
      effects.push(this.#abort(id, open, "No coordinator has answered in time."));
    }
    return effects;
  }

  abortAll(cause: string): KernelEffect[] {
    const effects = [...this.#open].map(([id, open]) => this.#abort(id, open, cause));
    this.#open.clear();
    return effects;
  }

  get deadlineMs(): number | undefined {
    for (const open of this.#open.values()) return open.deadlineMs;
    return undefined;
  }

  /** The answer for a request that ends without a response: "refused" if it was never sent, otherwise "unknown". */
  #abort(id: string, open: OpenRequest, cause: string): KernelEffect {
    if (!open.sent) {
      return refuse(id, "unavailable", `${cause} Nothing was changed. Try again when the cluster has formed.`);
    }
    const reason = `${cause} The change may or may not have been made. Retry with the same id: it is applied at most once.`;
    return { type: "answer", requestId: id, outcome: { outcome: "unknown", reason } };
  }
}

function refuse(requestId: string, code: ErrorCode, reason: string): KernelEffect {
  return { type: "answer", requestId, outcome: { outcome: "refused", code, reason } };
}
