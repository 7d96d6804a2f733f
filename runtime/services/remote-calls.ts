// Performs fence device calls on this node on behalf of the coordinator (fencer/callers.ts). "Remote" means that
// another member has requested the call; remote nodes play no part.
//
// An outcome goes only to the incarnation that requested it: a later incarnation may reuse the call id, and would take
// an old "off" for the result of a new fence. The calls of an incarnation are aborted when its successor joins.

import type { Incarnation, NodeId, View, ViewMember } from "../kernel/membership/view.ts";
import type { DeviceCall, DeviceOutcome } from "./calls.ts";
import type { NodeEffect } from "./messages.ts";

export const MAX_REMOTE_DEVICE_CALLS = 256;

interface Requester {
  readonly from: NodeId;
  readonly incarnation: Incarnation;
  readonly id: number;
  /**
   * The call switches the power. It is aborted when its requester leaves the view: nobody would expect its effect, and
   * the target may rejoin.
   */
  readonly isCommand?: boolean;
}

export interface RemoteCallsConfig {
  readonly name: string;
  readonly nextCallId: () => number;
  readonly emit: (effect: NodeEffect) => void;
}

export class RemoteCalls {
  readonly #config: RemoteCallsConfig;
  readonly #requesters = new Map<number, Requester>();
  #members: ReadonlyMap<NodeId, ViewMember> = new Map();

  constructor(config: RemoteCallsConfig) {
    this.#config = config;
  }

  begin(from: NodeId, incarnation: Incarnation, call: DeviceCall): void {
    if (this.#requesters.size >= MAX_REMOTE_DEVICE_CALLS) {
      const reason = `${MAX_REMOTE_DEVICE_CALLS} device calls are under way on ${this.#config.name} already`;
      this.#respond({ from, incarnation, id: call.id }, { outcome: "error", reason });
      return;
    }
    const id = this.#config.nextCallId();
    this.#requesters.set(id, { from, incarnation, id: call.id, isCommand: call.verb === "setPower" });
    this.#config.emit({ type: "plugin-call", kind: "fence-device", call: { ...call, id } });
  }

  abort(from: NodeId, incarnation: Incarnation, requestedId: number, why: string): void {
    for (const [id, requester] of this.#requesters) {
      if (requester.from === from && requester.incarnation === incarnation && requester.id === requestedId)
        this.#config.emit({ type: "plugin-abort", kind: "fence-device", id, why });
    }
  }

  /** Sends the outcome to the requester. Returns false if no other member has requested this call. */
  ended(id: number, outcome: DeviceOutcome): boolean {
    const requester = this.#requesters.get(id);
    if (requester === undefined) return false;
    this.#requesters.delete(id);
    this.#respond(requester, outcome);
    return true;
  }

  viewChanged(view: View): void {
    this.#members = new Map(view.members.map((member) => [member.id, member]));
    for (const [id, { from, incarnation, isCommand }] of this.#requesters) {
      const current = this.#members.get(from)?.incarnation;
      if (current === incarnation || (current === undefined && isCommand !== true)) continue;

      // Forget the call only if its requester has restarted. An absent requester may return without having noticed the
      // separation, and still wait for the outcome.
      if (current !== undefined) this.#requesters.delete(id);
      const why = `the node that asked for it ${current === undefined ? "is gone" : "has restarted"}`;
      this.#config.emit({ type: "plugin-abort", kind: "fence-device", id, why });
    }
  }

  #respond({ from, incarnation, id }: Requester, outcome: DeviceOutcome): void {
    const member = this.#members.get(from);
    if (member?.incarnation !== incarnation) return;
    this.#config.emit({ type: "send", to: from, message: { type: "device-outcome", id, outcome } });
  }
}
