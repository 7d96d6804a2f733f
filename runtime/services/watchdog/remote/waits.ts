// Fences a remote node by its watchdog: waits for the promised time, counted from when no member can renew its lease.
//
// For that, each member of the view must have confirmed that it grants the node no lease, and each member that has left
// the view must be known to be off.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { promiseOfNode } from "../../../model/watchdog.ts";
import { mayRunAnything } from "../../footprint.ts";
import type { LeaseMessage } from "../../remote/messages.ts";
import { waitMsFor } from "../wait-time.ts";
import { watchFence } from "./records.ts";

export interface RemoteWaitsConfig {
  readonly nodes: readonly { readonly id: NodeId }[];
}

export interface RemoteFence {
  readonly callId: number;
  readonly node: string;
  /** When the call times out. */
  readonly endMs: number;
}

interface Wait extends RemoteFence {
  readonly isFenced: (cib: Element) => boolean;
  /** The view in which the members were asked. */
  viewNumber: number | undefined;
  /** The members that have not yet confirmed that they withhold the lease. */
  unconfirmed: Set<NodeId>;
  /** When the promised time began to run. Undefined while the wait is suspended. */
  sinceMs: number | undefined;
  untilMs: number | undefined;
}

export interface WaitEnd extends RemoteFence {
  /** False if the node has withdrawn its promise meanwhile. */
  readonly isOff: boolean;
}

export interface LeaseSend {
  readonly type: "send";
  readonly to: NodeId;
  readonly message: LeaseMessage;
}

export class RemoteWaits {
  readonly #config: RemoteWaitsConfig;
  readonly #waits = new Map<number, Wait>();

  constructor(config: RemoteWaitsConfig) {
    this.#config = config;
  }

  get deadlineMs(): number | undefined {
    return earliest(...[...this.#waits.values()].map(({ untilMs }) => untilMs));
  }

  begin(fence: RemoteFence, cib: Element): void {
    const isFenced = watchFence(cib, fence.node);
    this.#waits.set(fence.callId, {
      ...fence,
      isFenced,
      viewNumber: undefined,
      unconfirmed: new Set(),
      sinceMs: undefined,
      untilMs: undefined,
    });
  }

  /** Ends a wait. Returns requests to withhold the lease for 0 ms, which let the members grant it again. */
  abort(callId: number, quorumState: QuorumState | undefined): LeaseSend[] {
    const wait = this.#waits.get(callId);
    this.#waits.delete(callId);
    return wait?.viewNumber === undefined || quorumState === undefined ? [] : this.#ask(wait, quorumState, wait.endMs);
  }

  confirm(from: NodeId, { callId, viewNumber }: LeaseMessage): void {
    const wait = this.#waits.get(callId);
    if (wait?.viewNumber === viewNumber) wait.unconfirmed.delete(from);
  }

  /** Returns the requests to the members of a new view, and the fences that are complete. */
  reconcile(
    cib: Element,
    quorumState: QuorumState | undefined,
    nowMs: number,
  ): { sends: LeaseSend[]; ended: WaitEnd[] } {
    const sends: LeaseSend[] = [];
    const ended: WaitEnd[] = [];
    for (const wait of this.#waits.values()) {
      const isQuorate = quorumState?.established === true && quorumState.quorate;
      if (isQuorate && wait.viewNumber !== quorumState.view.id.number)
        sends.push(...this.#ask(wait, quorumState, nowMs));

      const isRunning = isQuorate && wait.unconfirmed.size === 0 && !this.#hasLostMember(cib, quorumState);
      const promise = promiseOfNode(cib, wait.node);
      wait.sinceMs = isRunning ? (wait.sinceMs ?? nowMs) : undefined;
      wait.untilMs = promise && wait.sinceMs !== undefined ? wait.sinceMs + waitMsFor(promise) : undefined;

      const isOff = wait.isFenced(cib) || (wait.untilMs !== undefined && wait.untilMs <= nowMs);
      if (isOff || promise === undefined) ended.push({ ...wait, isOff });
    }

    for (const { callId } of ended) this.#waits.delete(callId);
    return { sends, ended };
  }

  #ask(wait: Wait, { view }: QuorumState, nowMs: number): LeaseSend[] {
    const members = view.members.map(({ id }) => id);
    wait.viewNumber = view.id.number;
    wait.unconfirmed = new Set(members);
    wait.sinceMs = undefined;

    const { callId, node: remote, viewNumber } = wait;
    const forMs = Math.max(0, Math.ceil(wait.endMs - nowMs));
    return members.map((to) => ({
      type: "send",
      to,
      message: { type: "lease-withhold", remote, callId, viewNumber, forMs },
    }));
  }

  /** True if a node outside the view may still be running, and so may still grant leases. */
  #hasLostMember(cib: Element, { view }: QuorumState): boolean {
    return this.#config.nodes.some(({ id }) => {
      const isSeen = nodeState(cib, `${id}`) !== undefined;
      return isSeen && mayRunAnything(cib, `${id}`) && !view.members.some((member) => member.id === id);
    });
  }
}
