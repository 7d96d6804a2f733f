// The state machine for watchdog fencing. It joins this node's own watchdog (own.ts), the waits for the watchdogs of
// other members (fences.ts), and the watchdogs of remote nodes (remote/). README.md has the terms.

import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine, type Tick } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, QuorumState } from "../../kernel/messages.ts";
import type { WatchdogReport } from "../../kernel/watchdog/types.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { PACEMAKER_WATCHDOG, WATCHDOG } from "../../model/watchdog.ts";
import type { DeviceCall } from "../calls.ts";
import type { NodeEffect } from "../messages.ts";
import type { LinkId, LinkInput } from "../remote/contract.ts";
import type { LeaseMessage } from "../remote/messages.ts";
import { type WatchdogFenceConfig, type WatchdogFenceEffect, WatchdogFences } from "./fences.ts";
import { type MarkEffect, OwnMark } from "./marks.ts";
import { OwnWatchdog, type OwnWatchdogConfig, type OwnWatchdogEffect } from "./own.ts";
import { RemoteWatchdogs, type RemoteWatchdogsConfig, type RemoteWatchdogsEffect } from "./remote/remote-watchdogs.ts";

export type WatchdogsInput =
  | Tick
  | WatchdogReport
  | LinkInput
  | (LeaseMessage & { readonly from: NodeId })
  | { readonly type: "cib"; readonly cib: Element; readonly moment?: Moment }
  | { readonly type: "standing"; readonly standing: QuorumState }
  /** `isQuiet` is true if nothing can be running on this node. */
  | { readonly type: "quiet"; readonly isQuiet: boolean }
  /** A call to the device `systole:watchdog`. */
  | { readonly type: "call"; readonly call: DeviceCall }
  | { readonly type: "abort"; readonly id: number }
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome }
  /** This node is about to leave with services still running. */
  | { readonly type: "retreat" }
  /** This incarnation must be reset. */
  | { readonly type: "doom"; readonly incarnation: Incarnation };

export type WatchdogsEffect =
  | OwnWatchdogEffect
  | MarkEffect
  | WatchdogFenceEffect
  | RemoteWatchdogsEffect
  /** The permission to activate resources may have changed. */
  | { readonly type: "gate" };

/** Turns a call to the watchdog device into an input of this machine. Such calls never reach the plugin host. */
export function watchdogCallOf(effect: NodeEffect): WatchdogsInput | undefined {
  if (effect.type !== "plugin-call" || effect.kind !== "fence-device") return undefined;
  return [WATCHDOG, PACEMAKER_WATCHDOG].includes(effect.call.device.type)
    ? { type: "call", call: effect.call }
    : undefined;
}

type WatchdogsConfig = OwnWatchdogConfig &
  WatchdogFenceConfig &
  RemoteWatchdogsConfig & { readonly incarnation: Incarnation };

export class Watchdogs implements Machine<WatchdogsInput, WatchdogsEffect> {
  readonly #own: OwnWatchdog;
  readonly #mark: OwnMark;
  readonly #fences: WatchdogFences;
  readonly #remote: RemoteWatchdogs;
  readonly #incarnation: Incarnation;
  #nowMs = 0;

  constructor(config: WatchdogsConfig, cib: Element) {
    this.#own = new OwnWatchdog(config, cib);
    this.#mark = new OwnMark(`${config.self}`);
    this.#fences = new WatchdogFences(config, cib);
    this.#remote = new RemoteWatchdogs(config, cib);
    this.#incarnation = config.incarnation;
  }

  get isUsed(): boolean {
    return this.#own.isUsed;
  }

  /** True if the others may rely on this node's watchdog. */
  get isReliedOn(): boolean {
    return this.#own.isReliedOn;
  }

  /** True if another node's watchdog would reset it once this node leaves. */
  get wouldStrand(): boolean {
    return this.#own.wouldStrand || this.#remote.wouldStrand;
  }

  get problems(): readonly string[] {
    const own = this.#own.isUsed ? this.#own.problemText : undefined;
    return [...(own === undefined ? [] : [own]), ...this.#remote.grants.problems];
  }

  ownsLink(id: LinkId): boolean {
    return this.#remote.grants.ownsLink(id);
  }

  /** Restricts the view's permission to activate resources to a held lease. */
  gate(may: boolean | undefined): boolean | undefined {
    return this.#own.gate(may);
  }

  /** Why `gate` holds activations back, if it does. */
  get obstacle(): string | undefined {
    return this.#own.obstacle;
  }

  deadlineMs(): number | undefined {
    return earliest(this.#own.deadlineMs(this.#nowMs), this.#fences.deadlineMs(), this.#remote.deadlineMs);
  }

  step(input: WatchdogsInput, nowMs: number): WatchdogsEffect[] {
    this.#nowMs = nowMs;
    const before = this.obstacle;
    const effects: WatchdogsEffect[] = [...this.#handle(input, nowMs), ...this.#fences.wake(nowMs)];
    effects.push(...this.#own.reconcile(nowMs), ...this.#mark.publish(this.#own.unfenceable));
    effects.push(...this.#remote.reconcile(this.#own.gate(true) === true, nowMs));
    if (this.obstacle !== before) effects.push({ type: "gate" });
    return effects;
  }

  #handle(input: WatchdogsInput, nowMs: number): readonly WatchdogFenceEffect[] {
    switch (input.type) {
      case "tick":
        return [];
      case "cib":
        this.#own.setCib(input.cib, input.moment);
        this.#mark.setCib(input.cib);
        this.#fences.setCib(input.cib);
        this.#remote.setCib(input.cib, input.moment);
        return [];
      case "standing":
        this.#own.setQuorumState(input.standing);
        this.#remote.setQuorumState(input.standing);
        return this.#fences.setQuorumState(input.standing, nowMs);
      case "quiet":
        this.#own.setQuiet(input.isQuiet);
        return [];
      case "watchdog-word":
        this.#own.setLeaseStatus(input);
        return [];
      case "watchdog-device":
        this.#own.setDevice(input.device);
        return [];
      case "call":
        if (!this.#remote.isTarget(input.call)) return this.#fences.call(input.call, this.#own, nowMs);
        this.#remote.call(input.call, nowMs);
        return [];
      case "link-opened":
      case "link-message":
      case "link-closed":
        this.#remote.grants.receive(input, nowMs);
        return [];
      case "lease-withhold":
      case "lease-withheld":
        this.#remote.message(input.from, input, nowMs);
        return [];
      case "slot-written":
        return this.#fences.written(input.callId, input.problem, nowMs);
      case "abort":
        this.#fences.abort(input.id);
        this.#remote.abort(input.id);
        return [];
      case "answer":
        this.#own.onResponse(input.requestId, input.outcome, nowMs);
        this.#remote.grants.onResponse(input.requestId, input.outcome);
        return [];
      case "retreat":
        this.#own.withdraw();
        return [];
      case "doom":
        if (input.incarnation === this.#incarnation) this.#own.requestReset();
        return [];
    }
  }
}
