// The watchdog component: this node's own watchdog, and the waits for those of others.

import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine, type Tick } from "../../kernel/machine.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, QuorumState } from "../../kernel/messages.ts";
import type { WatchdogReport } from "../../kernel/watchdog/types.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { PACEMAKER_WATCHDOG, WATCHDOG } from "../../model/watchdog.ts";
import type { DeviceCall } from "../calls.ts";
import type { NodeEffect } from "../messages.ts";
import { type WatchdogFenceConfig, type WatchdogFenceEffect, WatchdogFences } from "./fences.ts";
import { OwnWatchdog, type OwnWatchdogConfig, type OwnWatchdogEffect } from "./own.ts";

export type WatchdogsInput =
  | Tick
  | WatchdogReport
  | { readonly type: "cib"; readonly cib: Element; readonly moment?: Moment }
  | { readonly type: "standing"; readonly standing: QuorumState }
  /** Quiet: nothing can be running on this node. */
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
  | WatchdogFenceEffect
  /** The permission to activate resources may have changed. */
  | { readonly type: "gate" };

/** Intercepts calls to the watchdog device, which never reach the host. */
export function watchdogCallOf(effect: NodeEffect): WatchdogsInput | undefined {
  if (effect.type !== "plugin-call" || effect.kind !== "fence-device") return undefined;
  return [WATCHDOG, PACEMAKER_WATCHDOG].includes(effect.call.device.type)
    ? { type: "call", call: effect.call }
    : undefined;
}

export class Watchdogs implements Machine<WatchdogsInput, WatchdogsEffect> {
  readonly #own: OwnWatchdog;
  readonly #fences: WatchdogFences;
  readonly #incarnation: Incarnation;
  #nowMs = 0;

  constructor(config: OwnWatchdogConfig & WatchdogFenceConfig & { readonly incarnation: Incarnation }, cib: Element) {
    this.#own = new OwnWatchdog(config, cib);
    this.#fences = new WatchdogFences(config, cib);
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
    return this.#own.wouldStrand;
  }

  get problems(): readonly string[] {
    return this.#own.isUsed && this.#own.problem !== undefined ? [this.#own.problemText] : [];
  }

  /** Restricts the view's permission to activate resources to a held lease. */
  gate(may: boolean | undefined): boolean | undefined {
    return this.#own.gate(may);
  }

  deadlineMs(): number | undefined {
    return earliest(this.#own.deadlineMs(this.#nowMs), this.#fences.deadlineMs());
  }

  step(input: WatchdogsInput, nowMs: number): WatchdogsEffect[] {
    this.#nowMs = nowMs;
    const before = this.#own.gate(true);
    const effects: WatchdogsEffect[] = [...this.#handle(input, nowMs), ...this.#fences.wake(nowMs)];
    effects.push(...this.#own.settle(nowMs));
    if (this.#own.gate(true) !== before) effects.push({ type: "gate" });
    return effects;
  }

  #handle(input: WatchdogsInput, nowMs: number): readonly WatchdogFenceEffect[] {
    switch (input.type) {
      case "tick":
        return [];
      case "cib":
        this.#own.setCib(input.cib, input.moment);
        this.#fences.setCib(input.cib);
        return [];
      case "standing":
        this.#own.setStanding(input.standing);
        return this.#fences.setStanding(input.standing, nowMs);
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
        return this.#fences.call(input.call, this.#own, nowMs);
      case "slot-written":
        return this.#fences.written(input.callId, input.problem, nowMs);
      case "abort":
        this.#fences.abort(input.id);
        return [];
      case "answer":
        this.#own.onResponse(input.requestId, input.outcome, nowMs);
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
