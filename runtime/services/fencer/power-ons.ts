// The power-on half of a reboot, run in the background.
//
// Nobody waits for it, and its failure does not undo the fence. Each device is switched on after the minimum off time
// and retried until its timeout, because a BMC may refuse "on" for a while. After that the power-on is overdue, and the
// coordinator of a primary view makes one attempt each minute. The coordinator reports pending power-ons so that its
// successor can finish them; duplicates are harmless.

import { earliest } from "../../kernel/machine.ts";
import type { Callers } from "./callers.ts";
import type { Established } from "./contract.ts";
import { type FenceDevice, powerOnAttempts, switchesOnAgain } from "./devices.ts";
import type { Fence } from "./fence.ts";
import type { UsableLevels } from "./levels.ts";
import { Switching } from "./switching.ts";
import type { FenceRecord, PendingPowerOn } from "./types.ts";

export const POWER_ON_BACKOFF_MS = 500;
/** The pause between the attempts of an overdue power-on, and the least time that each gets. */
export const OVERDUE_PAUSE_MS = 60_000;

export interface PowerOn {
  readonly target: string;
  readonly device: FenceDevice;
  /** When the fence of this reboot began. A later fence of the node cancels the power-on. */
  readonly epochMs: number;
  readonly sinceMs: number;
  /** The end of the minimum off time. */
  readonly notBeforeMs: number;
  readonly timeoutMs: number;
  readonly isOverdue?: boolean;
  /** A former process has left it, and it needs no quorum (peer-reboot.ts). */
  readonly isResumed?: true;
  switching?: Switching | undefined;
}

export interface PowerOnDeps {
  readonly callers: Callers;
  note(target: string, text: string): void;
  /** The devices that may switch this node on, as they are configured now. */
  levelsFor(target: string): UsableLevels;
}

export class PowerOns {
  readonly #callers: Callers;
  readonly #note: PowerOnDeps["note"];
  readonly #devicesFor: (target: string) => readonly FenceDevice[];
  /** Without quorum, overdue power-ons wait: another partition may be fencing their node. */
  #isPrimary = true;
  #pending: PowerOn[] = [];
  /**
   * Power-ons whose command was sent before a newer fence was requested. That fence waits for them, because a late "on"
   * would undo it.
   */
  #superseded: PowerOn[] = [];

  constructor({ callers, note, levelsFor }: PowerOnDeps) {
    this.#callers = callers;
    this.#note = note;
    this.#devicesFor = (target) => levelsFor(target).levels.flatMap((level) => level.map(({ device }) => device));
  }

  get all(): readonly PowerOn[] {
    return [...this.#pending, ...this.#superseded];
  }

  /** Nobody should wait for an overdue one, which may take days. */
  get underWay(): readonly PowerOn[] {
    return this.all.filter(({ isOverdue }) => isOverdue !== true);
  }

  isPending(target: string): boolean {
    return this.#pending.some((one) => one.target === target);
  }

  /** Finishes a reboot of which only the node is known, with every device that may have switched it off. */
  resume(target: string, nowMs: number): void {
    const times = { epochMs: 0, sinceMs: nowMs, notBeforeMs: nowMs, timeoutMs: 0 };
    for (const device of this.#devicesFor(target))
      if (switchesOnAgain(device, "reboot")) this.add(overdue({ target, device, ...times, isResumed: true }, nowMs));
  }

  add(powerOn: PowerOn): void {
    const { target, device } = powerOn;
    if (!this.#pending.some((one) => one.target === target && one.device.id === device.id)) this.#pending.push(powerOn);
  }

  /**
   * Handles a new view. An overdue power-on ends if its node is back, or if another coordinator has taken it over. The
   * others pause, so that the members can report what cancels them.
   */
  established({ primary }: Established, isCoordinator: boolean, nowMs: number): void {
    this.#isPrimary = primary;
    this.#pending = this.#pending.flatMap((one) => {
      if (one.isOverdue !== true) return [one];
      if (isCoordinator && this.#callers.memberNamed(one.target) === undefined)
        return [one.switching === undefined ? overdue(one, nowMs) : one];
      one.switching?.abort("the members have changed");
      return [];
    });
  }

  /** A later fence makes a power-on obsolete. */
  learn({ target, action, epochMs }: FenceRecord): void {
    if (action !== "on") this.cancel(target, "another coordinator has fenced it since", epochMs);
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
  collect(nowMs: number): void {
    this.#pending = this.#pending.flatMap((one) =>
      one.switching?.result === undefined ? [one] : this.#ended(one, nowMs),
    );
    this.#superseded = this.#superseded.filter(({ switching }) => switching?.result === undefined);
  }

  /** Returns what remains to be done. */
  #ended(one: PowerOn, nowMs: number): PowerOn[] {
    const { target, device, switching } = one;
    if (switching?.result?.ok !== false) return [];

    const isFinal = switching.isPermanent || Number.isFinite(powerOnAttempts(device));
    const sequel = isFinal
      ? `To try again: systole fence ${target} --action on`
      : `The cluster tries again each minute. To keep it off: systole fence confirm ${target}`;
    if (isFinal || one.isOverdue !== true)
      this.#note(target, `it is off, but could not be switched on again (${switching.result.reason}). ${sequel}`);
    return isFinal ? [] : [overdue(one, nowMs)];
  }

  start(hasRoom: (device: FenceDevice) => boolean, nowMs: number): void {
    for (const one of this.#pending) {
      if (one.switching !== undefined || one.notBeforeMs > nowMs || !hasRoom(one.device)) continue;
      if (one.isOverdue && !this.#isPrimary && !one.isResumed) continue;

      const { target, timeoutMs } = one;
      const device = one.isOverdue ? this.#devicesFor(target).find(({ id }) => id === one.device.id) : one.device;
      if (device === undefined) {
        this.#pending = this.#pending.filter((other) => other !== one);
        this.#note(target, `it is not switched on again: ${one.device.id} is no longer a device for it`);
        continue;
      }
      const retries = { attempts: one.isOverdue ? 1 : powerOnAttempts(device), backoffMs: POWER_ON_BACKOFF_MS };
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

function overdue(powerOn: PowerOn, nowMs: number): PowerOn {
  const timeoutMs = Math.max(powerOn.timeoutMs, OVERDUE_PAUSE_MS);
  return { ...powerOn, isOverdue: true, switching: undefined, notBeforeMs: nowMs + OVERDUE_PAUSE_MS, timeoutMs };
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
