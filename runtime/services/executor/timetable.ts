// Decides when each recurring monitor runs.
//
// Waking two sleeping processes costs several times as much as a monitor. So the timers are coalesced: monitors that
// are due at nearly the same time start together, and stay aligned from then on.

import { isProbeOperation, type Operation, type Recheck } from "../operation.ts";
import { endsRecurring } from "./history.ts";
import { type ExitStatus, isNative } from "./ocf.ts";
import type { Recurring, ResourceState, Running } from "./resource-state.ts";

/** A monitor may start early or late by this share of its interval, up to `MAX_SLACK_MS`. */
export const SLACK_SHARE = 0.05;
export const MAX_SLACK_MS = 500;
/** The most monitors that are aligned in one group. There is a limit because their agents may spawn programs. */
export const MAX_COALESCED = 24;

/** The most monitors that start in one step. Thousands may be due after a long pause. */
export const MAX_PER_STEP = 100;

/** Minimum delay of a monitor that the agent requested. */
export const MIN_RECHECK_PAUSE_MS = 100;

/** The interval at which a probe that could not tell is repeated. It is the default interval of a monitor. */
export const REPROBE_MS = 10_000;

export function periodMs({ intervalMs }: Operation): number {
  return intervalMs > 0 ? intervalMs : REPROBE_MS;
}

/**
 * How early or late the monitor may start. A first result and a recheck have no slack, because somebody waits for them.
 * Nor has a script, which spawns a process anyway.
 */
function slackMs({ operation, last, isRecheck }: Recurring): number {
  if (last === undefined || isRecheck === true || !isNative(operation.resource)) return 0;
  return Math.min(operation.intervalMs * SLACK_SHARE, MAX_SLACK_MS);
}

export class Timetable {
  readonly #coalesces: boolean;
  /** The scheduled monitors, sorted by due time. */
  readonly #waiting: Recurring[] = [];
  /** The cached result of `#findStart`, which is needed after every step. */
  #startMs: number | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(coalesces: boolean) {
    this.#coalesces = coalesces;
  }

  /** Schedules or reschedules a monitor. */
  schedule(recurring: Recurring, dueMs: number): void {
    this.remove(recurring);
    recurring.dueMs = dueMs;
    recurring.isRecheck = false;
    this.#waiting.splice(this.#dueBy(dueMs), 0, recurring);
  }

  /** Schedules the next run after one that has ended. Returns whether its result is to be reported. */
  follow(state: ResourceState, { queued, isAssumed }: Running, exit: ExitStatus, nowMs: number): boolean {
    const { operation } = queued;
    const { operationKey, transitionKey } = operation;
    const isProbe = isProbeOperation(operation);

    // A one-shot operation is reported as it is. A probe that could not tell also becomes recurring, unless a queued
    // operation supersedes it.
    if (!queued.recurring) {
      const isSuperseded = state.queue.some(
        (next) => endsRecurring(next.operation) || isProbeOperation(next.operation),
      );
      if (!isProbe || !isAssumed || isSuperseded) return true;
      state.recurring.set(operationKey, { operation, dueMs: nowMs, last: undefined });
    }

    const recurring = state.recurring.get(operationKey);

    // The operation was cancelled or replaced while it ran.
    if (recurring?.operation.transitionKey !== transitionKey) return false;

    if (isProbe && !isAssumed) state.recurring.delete(operationKey);
    else this.schedule(recurring, nowMs + periodMs(operation));
    this.recheck(state, nowMs);

    const { last, wasAssumed } = recurring;
    Object.assign(recurring, { last: exit, wasAssumed: isAssumed });
    return last?.rc !== exit.rc || last.status !== exit.status || wasAssumed !== isAssumed;
  }

  /**
   * Requests the resource's next monitor within `afterMs`. The request is kept, so it also applies to a monitor that is
   * running or is not scheduled yet.
   */
  request(state: ResourceState | undefined, { afterMs, isEvent }: Omit<Recheck, "type" | "resource">, nowMs: number) {
    if (state === undefined) return;
    const kind = isEvent === true ? "eventAtMs" : "recheckAtMs";
    state[kind] = Math.min(state[kind] ?? Infinity, nowMs + afterMs);
    this.recheck(state, nowMs);
  }

  /**
   * Moves the resource's most frequent monitor forward to the time that was requested. The agent's own request keeps a
   * minimum pause; that for an event does not.
   */
  recheck({ recheckAtMs = Infinity, eventAtMs = Infinity, recurring }: ResourceState, nowMs: number): void {
    const dueMs = Math.min(Math.max(recheckAtMs, nowMs + MIN_RECHECK_PAUSE_MS), Math.max(eventAtMs, nowMs));
    if (dueMs === Infinity) return;

    const [first] = [...recurring.values()].sort((a, b) => a.operation.intervalMs - b.operation.intervalMs);
    if (first === undefined || first.dueMs <= dueMs || !this.#waiting.includes(first)) return;
    this.schedule(first, dueMs);
    first.isRecheck = true;
  }

  remove(recurring: Recurring): void {
    this.#startMs = undefined;
    const { dueMs } = recurring;
    for (let at = this.#dueBy(dueMs) - 1; at >= 0 && this.#waiting[at]?.dueMs === dueMs; at -= 1) {
      if (this.#waiting[at] === recurring) this.#waiting.splice(at, 1);
    }
  }

  /**
   * When the next group starts: the due time of the last monitor that the earlier ones can wait for. Infinity if no
   * monitor is scheduled.
   */
  get startMs(): number {
    this.#startMs ??= this.#findStart();
    return Math.max(this.#startMs, this.#notBeforeMs);
  }

  #findStart(): number {
    let startMs = Number.POSITIVE_INFINITY;
    let latestMs = Number.POSITIVE_INFINITY;
    for (const one of this.#waiting.slice(0, this.#coalesces ? MAX_COALESCED : 1)) {
      if (one.dueMs > latestMs) break;
      startMs = one.dueMs;
      latestMs = Math.min(latestMs, one.dueMs + slackMs(one));
    }
    return startMs;
  }

  /** Removes the monitors to start now: all that are due, plus those within their slack. */
  take(nowMs: number): readonly Recurring[] {
    if (this.startMs > nowMs) return [];
    this.#startMs = undefined;
    const due = this.#waiting.splice(0, Math.min(this.#dueBy(nowMs), MAX_PER_STEP));
    if (due.length === MAX_PER_STEP) this.#notBeforeMs = nowMs + 1;

    if (!this.#coalesces || due.length >= MAX_COALESCED) return due;
    const soon = this.#waiting.slice(0, this.#dueBy(nowMs + MAX_SLACK_MS));
    const early = soon.filter((one) => one.dueMs - slackMs(one) <= nowMs).slice(0, MAX_COALESCED - due.length);
    for (const one of early) this.remove(one);
    return [...due, ...early];
  }

  /** The number of monitors due by `atMs`. */
  #dueBy(atMs: number): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#waiting[middle]?.dueMs ?? atMs) <= atMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
