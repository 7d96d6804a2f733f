// Device calls that this node makes for the coordinator on another node: a device may be out of the coordinator's reach.
//
// Whoever asks numbers his calls, and waits for the answer in one life only. An answer that comes later would be taken for that of a call
// which the next life has given the same number: an old "off" would count for a new fence. So it goes to the life that has asked, or nowhere;
// and what an earlier life has asked for is aborted when the next one is here, since that one decides anew whom to fence.

import type { Incarnation, NodeId, View, ViewMember } from "../kernel/membership/view.ts";
import { isBugInjected, type Plantable } from "../kernel/planted-fault.ts";
import type { DeviceCall, DeviceOutcome } from "./calls.ts";
import { FENCING_LEVEL } from "./fencer/terms.ts";
import type { NodeEffect } from "./messages.ts";

/** Device calls that are made here for the coordinator on another node at once. */
export const MAX_REMOTE_DEVICE_CALLS = 256;

/** Who waits for the outcome, and under which number. */
interface Asker {
  readonly from: NodeId;
  readonly incarnation: Incarnation;
  readonly id: number;
  /** To let a node in to its storage: nobody may go on with that alone. */
  readonly isOn?: boolean;
}

export interface RemoteCallsConfig extends Plantable {
  readonly name: string;
  /** Numbers for calls, unique on this node. */
  readonly nextCallId: () => number;
  readonly emit: (effect: NodeEffect) => void;
}

/** The calls under way here for others. */
export class RemoteCalls {
  readonly #config: RemoteCallsConfig;
  readonly #askers = new Map<number, Asker>();
  #members: ReadonlyMap<NodeId, ViewMember> = new Map();

  constructor(config: RemoteCallsConfig) {
    this.#config = config;
  }

  begin(from: NodeId, incarnation: Incarnation, call: DeviceCall): void {
    if (this.#askers.size >= MAX_REMOTE_DEVICE_CALLS) {
      const reason = `${MAX_REMOTE_DEVICE_CALLS} device calls are under way on ${this.#config.name} already`;
      this.#answer({ from, incarnation, id: call.id }, { outcome: "error", reason });
      return;
    }
    const id = this.#config.nextCallId();
    this.#askers.set(id, { from, incarnation, id: call.id, isOn: call.want === "on" });
    this.#config.emit({ type: "plugin-call", kind: "fence-device", call: { ...call, id } });
  }

  /** The asker does not want its call of this number any more. */
  abort(from: NodeId, incarnation: Incarnation, askedId: number, why: string): void {
    for (const [id, asker] of this.#askers) {
      if (asker.from === from && asker.incarnation === incarnation && asker.id === askedId)
        this.#config.emit({ type: "plugin-abort", kind: "fence-device", id, why });
    }
  }

  /** Says whether the call was one of these. */
  ended(id: number, outcome: DeviceOutcome): boolean {
    const asker = this.#askers.get(id);
    if (asker === undefined) return false;
    this.#askers.delete(id);
    this.#answer(asker, outcome);
    return true;
  }

  viewChanged(view: View): void {
    this.#members = new Map(view.members.map((member) => [member.id, member]));
    if (this.#answersAnyLife) return;
    for (const [id, { from, incarnation, isOn }] of this.#askers) {
      const life = this.#members.get(from)?.incarnation;
      if (life === incarnation || (life === undefined && isOn !== true)) continue;
      this.#askers.delete(id);
      const why = `the node that asked for it ${life === undefined ? "is gone" : "has started again"}`;
      this.#config.emit({ type: "plugin-abort", kind: "fence-device", id, why });
    }
  }

  get #answersAnyLife(): boolean {
    return isBugInjected(this.#config, "late-answer-believed");
  }

  #answer({ from, incarnation, id }: Asker, outcome: DeviceOutcome): void {
    const member = this.#members.get(from);
    if (member?.incarnation !== incarnation && !this.#answersAnyLife) return;
    const understood = (member?.featureLevel ?? 0) >= FENCING_LEVEL ? outcome : beforeLevel5(outcome);
    this.#config.emit({ type: "send", to: from, message: { type: "device-outcome", id, outcome: understood } });
  }
}

/** Without the members that an earlier release does not know: it would drop the answer. */
function beforeLevel5(outcome: DeviceOutcome): DeviceOutcome {
  if (outcome.outcome === "power") return { outcome: "power", power: outcome.power };
  return outcome.outcome === "error" ? { outcome: "error", reason: outcome.reason } : outcome;
}
