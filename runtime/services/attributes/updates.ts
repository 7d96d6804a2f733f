// The attribute updates that a node holds until they are committed. It sends them to each new coordinator, so a view
// change loses none.
//
// A matching value in the CIB does not prove that an update is committed. If the value is 1, and is set to 2 and back
// to 1, the write of 2 may still be under way. So an update asks the coordinator for a numbered receipt if it follows
// an uncommitted update, or if a client waits for it.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { compareText } from "../../model/values/text.ts";
import type { RequestOutcome, ServiceMessage } from "../messages.ts";
import type { NodeKey } from "../operation.ts";
import { transientAttribute } from "./edits.ts";

export const MAX_HELD_UPDATES = 4096;
/** For one attribute. */
const MAX_WAITERS = 4096;

export type Receipt = Extract<ServiceMessage, { type: "attribute-receipt" }>;

export interface Update {
  readonly node: string;
  readonly name: string;
  /** Null removes the attribute. */
  readonly value: string | null;
  readonly dampeningMs: number;
}

/** A request that is answered when its update, or a later update of the same attribute, is committed. */
export interface Waiter {
  readonly from: NodeId;
  readonly requestId: string;
  readonly text: string;
}

interface HeldUpdate {
  readonly update: Update;
  readonly nodeId: NodeKey;
  /** It has replaced an uncommitted update with another value, so only a receipt can prove its commit. */
  readonly followsAnother: boolean;
  /** The number of the receipt that was requested in this view, if any. */
  receipt: number | undefined;
  waiters: { readonly waiter: Waiter; receipt: number | undefined }[];
}

const keyOf = (node: string, name: string): string => `${node} ${name}`;

export class HeldUpdates {
  readonly #self: NodeId;
  readonly #send: (to: NodeId, message: ServiceMessage) => void;
  readonly #held = new Map<string, HeldUpdate>();
  #coordinator: NodeId | undefined;
  #lastReceipt = 0;

  constructor(self: NodeId, send: (to: NodeId, message: ServiceMessage) => void) {
    this.#self = self;
    this.#send = send;
  }

  /** Undefined if no update is held. */
  value(node: string, name: string): string | null | undefined {
    return this.#held.get(keyOf(node, name))?.update.value;
  }

  /** Returns false if too many are held. */
  add(nodeId: NodeKey, update: Update, waiter?: Waiter): boolean {
    const key = keyOf(update.node, update.name);
    const earlier = this.#held.get(key);
    const waiters = earlier?.waiters ?? [];
    if (earlier === undefined && this.#held.size >= MAX_HELD_UPDATES) return false;
    if (waiter !== undefined && waiters.length >= MAX_WAITERS) return false;

    if (waiter !== undefined) waiters.push({ waiter, receipt: undefined });
    const followsAnother = earlier !== undefined && (earlier.followsAnother || earlier.update.value !== update.value);
    const held = { update, nodeId, followsAnother, receipt: undefined, waiters };
    this.#held.set(key, held);
    this.#transmit(held);
    return true;
  }

  /**
   * Drops the held update, because another node has updated the attribute since. Sending it to the next coordinator
   * would undo that newer value. The update stays only if a request still waits for it.
   */
  supersede(node: string, name: string): void {
    const key = keyOf(node, name);
    if (this.#held.get(key)?.waiters.length === 0) this.#held.delete(key);
  }

  /** Sends the dampened updates again, without dampening. */
  flush(): void {
    for (const { nodeId, update } of [...this.#held.values()])
      if (update.dampeningMs > 0) this.add(nodeId, { ...update, dampeningMs: 0 });
  }

  /**
   * Sends the held updates to the coordinator of a new view. `coordinator` is undefined while no view is established.
   */
  follow(coordinator: NodeId | undefined): void {
    this.#coordinator = coordinator;
    for (const [key, held] of [...this.#held].sort(([a], [b]) => compareText(a, b))) {
      // A receipt of an earlier view may be for a commit that this node has missed.
      held.receipt = undefined;
      for (const entry of held.waiters) entry.receipt = undefined;

      // Drop an update that this node held for another node: its requester sends it to the new coordinator. Keep the
      // writes of a remote node's agents, because only this node has them.
      const isOwn = held.nodeId === this.#self || (typeof held.nodeId === "string" && held.waiters.length === 0);
      const isHandedOver = !isOwn && coordinator !== undefined && coordinator !== this.#self;
      if (isHandedOver) this.#held.delete(key);
      else this.#transmit(held);
    }
  }

  /** Drops each update that has asked for no receipt, once the CIB shows its value. */
  committed(cib: Element): void {
    if (this.#coordinator === undefined) return;
    for (const [key, { update, nodeId, receipt }] of this.#held) {
      if (receipt === undefined && (transientAttribute(cib, `${nodeId}`, update.name) ?? null) === update.value)
        this.#held.delete(key);
    }
  }

  /**
   * Answers the requests that a receipt covers: those for its update, and for earlier updates of the same attribute.
   */
  confirm({ node, name, receipt, refusal }: Receipt): void {
    const held = this.#held.get(keyOf(node, name));
    if (held === undefined) return;

    const covered = new Set(held.waiters.filter((entry) => entry.receipt !== undefined && entry.receipt <= receipt));
    held.waiters = held.waiters.filter((entry) => !covered.has(entry));
    if (held.receipt === receipt) this.#held.delete(keyOf(node, name));
    for (const { waiter } of covered) this.#respond(waiter, refusal);
  }

  #transmit(held: HeldUpdate): void {
    if (this.#coordinator === undefined) return;
    if (held.followsAnother || held.waiters.length > 0) {
      this.#lastReceipt += 1;
      held.receipt = this.#lastReceipt;
      for (const entry of held.waiters) entry.receipt ??= held.receipt;
    }
    this.#send(this.#coordinator, { type: "attribute", ...held.update, ...given({ receipt: held.receipt }) });
  }

  #respond({ from, requestId, text }: Waiter, refusal: Receipt["refusal"]): void {
    const outcome: RequestOutcome =
      refusal === undefined ? { outcome: "done", text } : { outcome: "refused", ...refusal };
    this.#send(from, { type: "request-answer", requestId, outcome });
  }
}
