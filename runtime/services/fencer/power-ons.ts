// The power-on half of a reboot, run in the background.
//
// Nobody waits for it, and its failure does not undo the fence. Each device is switched on after the minimum off time
// and retried until its timeout, because a BMC may refuse "on" for a while. The coordinator reports pending power-ons
// so that its successor can finish them; duplicates are harmless.

import { earliest } from "../../kernel/machine.ts";
import type { Callers } from "./callers.ts";
import { type FenceDevice, powerOnAttempts } from "./devices.ts";
import type { Fence } from "./fence.ts";
import { Switching } from "./switching.ts";
import type { PendingPowerOn } from "./types.ts";

export const POWER_ON_BACKOFF_MS = 500;

export interface PowerOn {
  readonly target: string;
  readonly device: FenceDevice;
  /** When the fence of this reboot began. A later fence of the node cancels the power-on. */
  readonly epochMs: number;
  readonly sinceMs: number;
  /** The end of the minimum off time. */
  readonly notBeforeMs: number;
  readonly timeoutMs: number;
  switching?: Switching | undefined;
}

export class PowerOns {
  readonly #callers: Callers;
  readonly #note: (target: string, text: string) => void;
  #pending: PowerOn[] = [];
  /**
   * Power-ons whose command was sent before a newer fence was requested. That fence waits for them, because a late "on"
   * would undo it.
   */
  #superseded: PowerOn[] = [];

  constructor(callers: Callers, note: (target: string, text: string) => void) {
    this.#callers = callers;
    this.#note = note;
  }

  get all(): readonly PowerOn[] {
    return [...this.#pending, ...this.#superseded];
  }

  add(powerOn: PowerOn): void {
    const { target, device } = powerOn;
    if (!this.#pending.some((one) => one.target === target && one.device.id === device.id)) this.#pending.push(powerOn);
  }

  /** Cancels the node's power-ons whose fence began before `epochMs`. */
  cancel(target: string, why: string, epochMs = Number.POSITIVE_INFINITY): void {
    const cancelled = this.#pending.filter((one) => one.target === target && one.epochMs < epochMs);
    if (cancelled.length === 0) return;
    for (const { switching } of cancelled) switching?.abort(why);
    this.#pending = this.#pending.filter((one) => !cancelled.includes(one));
    const isSent = cancelled.some(({ switching }) => switching !== undefined);
    const caveat = isSent ? '. But "on" was sent already, and the device may still carry it out' : "";
    this.#note(target, `it is not switched on again: ${why}${caveat}`);
  }

  /**
   * Makes way for a new fence: cancels the node's unsent power-ons, and lets the sent ones finish their attempt.
   * `byHand` is an operator's "on" for the same node.
   */
  supersede(target: string, why: string, byHand?: PowerOn): void {
    const sent = [...this.#pending, ...(byHand === undefined ? [] : [byHand])].filter(
      (one) => one.target === target && one.switching !== undefined,
    );
    for (const { switching } of sent) switching?.endAfterAttempt();
    this.#pending = this.#pending.filter((one) => !sent.includes(one));
    this.#superseded.push(...sent);
    this.cancel(target, why);
    if (this.awaitsSuperseded(target))
      this.#note(target, 'an earlier "on" is under way: the next fence begins when that has ended');
  }

  /** True while a new fence of the node must wait for an "on" that was sent earlier. */
  awaitsSuperseded(target: string): boolean {
    return this.#superseded.some((one) => one.target === target && one.switching?.result === undefined);
  }

  /**
   * The next timer. A due power-on that waits for its device needs none: it starts in the step that frees the device.
   */
  deadlineMs(nowMs: number): number | undefined {
    let first: number | undefined;
    for (const { switching, notBeforeMs } of this.all)
      first = earliest(first, switching?.deadlineMs() ?? (notBeforeMs > nowMs ? notBeforeMs : undefined));
    return first;
  }

  /** Removes the finished power-ons, and warns of those that have failed. */
  collect(): void {
    for (const { target, switching } of this.#pending) {
      if (switching?.result?.ok !== false) continue;
      const remedy = `To try again: systole fence ${target} --action on`;
      this.#note(target, `it is off, but could not be switched on again (${switching.result.reason}). ${remedy}`);
    }
    this.#pending = this.#pending.filter(({ switching }) => switching?.result === undefined);
    this.#superseded = this.#superseded.filter(({ switching }) => switching?.result === undefined);
  }

  start(hasRoom: (device: FenceDevice) => boolean, nowMs: number): void {
    for (const one of this.#pending) {
      if (one.switching !== undefined || one.notBeforeMs > nowMs || !hasRoom(one.device)) continue;
      const { device, target, timeoutMs } = one;
      const retries = { attempts: powerOnAttempts(device), backoffMs: POWER_ON_BACKOFF_MS };
      one.switching = new Switching({ device, target, want: "on", timeoutMs, ...retries }, this.#callers, nowMs);
    }
  }

  report(nowMs: number): PendingPowerOn[] {
    return this.#pending.map(({ target, device, epochMs, notBeforeMs, timeoutMs, switching }) => ({
      target,
      device: device.id,
      epochMs,
      waitMs: Math.max(0, notBeforeMs - nowMs),
      timeoutMs: switching === undefined ? timeoutMs : Math.max(0, switching.endsMs - nowMs),
    }));
  }
}

/** A running fence with the action "on" as a power-on, if it is switching a power device. */
export function asPowerOn({ target, epochMs, startedMs, switching }: Fence): PowerOn | undefined {
  if (switching?.order.want !== "on" || switching.order.device.cutsOff) return undefined;
  const { device, timeoutMs } = switching.order;
  return { target, device, epochMs, sinceMs: startedMs, notBeforeMs: startedMs, timeoutMs, switching };
}

export function formatPowerOn({ target, device, notBeforeMs, switching }: PowerOn, nowMs: number): string {
  const waitSeconds = Math.ceil((notBeforeMs - nowMs) / 1000);
  const waiting = waitSeconds > 0 ? `in ${waitSeconds} s` : "when the device is free";
  const progress = switching === undefined ? ` ${waiting}` : `, ${switching.progress(nowMs)}`;
  return `fencing of ${target} by ${device.id} (it is off; switching it on${progress})`;
}
