// Performs fence device calls for a coordinator that may not use the device itself.
//
// An outcome goes only to the incarnation that requested it: a later one may reuse the id, and would take an old "off"
// for a new fence. The calls of an earlier incarnation are aborted when the next one joins.

import type { Incarnation, NodeId, View, ViewMember } from "../kernel/membership/view.ts";
import type { DeviceCall, DeviceOutcome } from "./calls.ts";
import type { NodeEffect } from "./messages.ts";

export const MAX_REMOTE_DEVICE_CALLS = 256;

interface Requester {
  readonly from: NodeId;
  readonly incarnation: Incarnation;
  readonly id: number;
  /** A power-on or unfencing, which is aborted when its requester leaves. */
  readonly isOn?: boolean;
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
    this.#requesters.set(id, { from, incarnation, id: call.id, isOn: call.want === "on" });
    this.#config.emit({ type: "plugin-call", kind: "fence-device", call: { ...call, id } });
  }

  abort(from: NodeId, incarnation: Incarnation, requestedId: number, why: string): void {
    for (const [id, requester] of this.#requesters) {
      if (requester.from === from && requester.incarnation === incarnation && requester.id === requestedId)
        this.#config.emit({ type: "plugin-abort", kind: "fence-device", id, why });
    }
  }

  /** Returns false if the call was not a remote one. */
  ended(id: number, outcome: DeviceOutcome): boolean {
    const requester = this.#requesters.get(id);
    if (requester === undefined) return false;
    this.#requesters.delete(id);
    this.#respond(requester, outcome);
    return true;
  }

  viewChanged(view: View): void {
    this.#members = new Map(view.members.map((member) => [member.id, member]));
    for (const [id, { from, incarnation, isOn }] of this.#requesters) {
      const current = this.#members.get(from)?.incarnation;
      if (current === incarnation || (current === undefined && isOn !== true)) continue;
      this.#requesters.delete(id);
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
