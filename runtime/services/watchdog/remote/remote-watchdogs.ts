// The watchdogs of remote nodes, as one member sees them: the leases that it grants, and the fences that it waits for.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import type { QuorumConfig } from "../../../kernel/quorum/types.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten, type Moment } from "../../../model/cib/moment.ts";
import { isConnected } from "../../../model/cib/remote-nodes.ts";
import { formatUnarmed, promiseOfNode } from "../../../model/watchdog.ts";
import type { DeviceCall, DeviceOutcome } from "../../calls.ts";
import type { LeaseMessage } from "../../remote/messages.ts";
import { issuedEpoch, ownerOf } from "../../remote/node-state.ts";
import { strandedRemoteNodes } from "../stranded.ts";
import { type GrantsConfig, type GrantsEffect, type GrantsSituation, LeaseGrants } from "./grants.ts";
import { leaseEndpointsIn, recordedPromiseMs } from "./records.ts";
import { type LeaseSend, RemoteWaits, type RemoteWaitsConfig } from "./waits.ts";

export interface RemoteWatchdogsConfig extends GrantsConfig, RemoteWaitsConfig {
  readonly quorum: (cib: Element) => QuorumConfig;
}

export type RemoteWatchdogsEffect =
  | GrantsEffect
  | LeaseSend
  | { readonly type: "outcome"; readonly id: number; readonly outcome: DeviceOutcome };

export class RemoteWatchdogs {
  readonly grants: LeaseGrants;
  readonly #config: RemoteWatchdogsConfig;
  readonly #waits: RemoteWaits;
  /**
   * By node: the latest ownership epoch when its wait ended. The node reads as off until it has an owner with a later
   * epoch.
   */
  readonly #offEpochs = new Map<string, number>();
  readonly #effects: RemoteWatchdogsEffect[] = [];
  #situation: GrantsSituation;

  constructor(config: RemoteWatchdogsConfig, cib: Element) {
    this.#config = config;
    this.#situation = { cib, moment: lastWritten(cib), quorumState: undefined, stranded: [] };
    this.grants = new LeaseGrants(config, this.#situation, (effect) => this.#effects.push(effect));
    this.#waits = new RemoteWaits(config);
  }

  get deadlineMs(): number | undefined {
    return earliest(this.grants.deadlineMs, this.#waits.deadlineMs);
  }

  /** True if a watchdog would reset a remote node once this member leaves. */
  get wouldStrand(): boolean {
    const { cib, stranded } = this.#situation;
    return stranded.some((node) => recordedPromiseMs(cib, node) !== undefined && isConnected(cib, node));
  }

  /** True if the call reads or switches the power of a remote node. */
  isTarget({ verb, target = "" }: DeviceCall): boolean {
    const { cib, moment } = this.#situation;
    return (verb === "power" || verb === "setPower") && leaseEndpointsIn(configurationAt(cib, moment)).has(target);
  }

  setCib(cib: Element, moment: Moment = lastWritten(cib)): void {
    this.#update({ ...this.#situation, cib, moment });
  }

  setQuorumState(quorumState: QuorumState): void {
    this.#update({ ...this.#situation, quorumState });
  }

  message(from: NodeId, message: LeaseMessage, nowMs: number): void {
    if (message.type === "lease-withheld") {
      this.#waits.confirm(from, message);
      return;
    }

    const { remote, forMs, callId, viewNumber } = message;
    this.grants.withhold(remote, { member: from, callId, viewNumber, untilMs: nowMs + forMs }, nowMs);
    this.#effects.push({ type: "send", to: from, message: { type: "lease-withheld", callId, viewNumber } });
  }

  call({ id, verb, want, target: node = "", timeoutMs }: DeviceCall, nowMs: number): void {
    const { cib } = this.#situation;
    const isOff = (ownerOf(cib, node)?.epoch ?? 0) <= (this.#offEpochs.get(node) ?? -1);
    if (verb !== "power") this.#offEpochs.delete(node);

    if (promiseOfNode(cib, node) === undefined) this.#respond(id, { outcome: "error", reason: formatUnarmed(node) });
    else if (verb === "power") this.#respond(id, { outcome: "power", power: isOff ? "off" : "on" });
    // A reset node starts by itself.
    else if (want === "on") this.#respond(id, { outcome: "done" });
    else this.#waits.begin({ callId: id, node, endMs: nowMs + timeoutMs }, cib);
  }

  abort(callId: number): void {
    this.#effects.push(...this.#waits.abort(callId, this.#situation.quorumState));
  }

  /**
   * Advances the grants and the waits, and returns the effects since the last call. `holdsLease` is true if this member
   * holds its own watchdog lease, or needs none.
   */
  reconcile(holdsLease: boolean, nowMs: number): RemoteWatchdogsEffect[] {
    const { cib, quorumState } = this.#situation;
    this.grants.reconcile(
      holdsLease && quorumState?.established === true && quorumState.primary && quorumState.quorate,
      nowMs,
    );

    const { sends, ended } = this.#waits.reconcile(cib, quorumState, nowMs);
    this.#effects.push(...sends);
    for (const { callId, node, isOff } of ended) {
      if (isOff) this.#offEpochs.set(node, issuedEpoch(cib, node));
      this.#respond(callId, isOff ? { outcome: "done" } : { outcome: "error", reason: formatUnarmed(node) });
    }
    return this.#effects.splice(0);
  }

  #update(situation: GrantsSituation): void {
    const { cib, quorumState, moment } = situation;
    this.#situation = { ...situation, stranded: strandedRemoteNodes(cib, quorumState, this.#config.quorum, moment) };
    this.grants.update(this.#situation);
  }

  #respond(id: number, outcome: DeviceOutcome): void {
    this.#effects.push({ type: "outcome", id, outcome });
  }
}
