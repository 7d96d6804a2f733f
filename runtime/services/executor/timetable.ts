// When recurring monitors start. Each that starts by itself wakes two sleeping processes, which costs several times what the
// monitor itself does; so those that are due at nearly the same time start together, as a kernel does with its timers.
//
// A monitor may start a little before or after it is due. The first one that can wait no longer takes the others along, and since
// they end together, they are due together from then on.

import type { Managed, Recurring } from "./managed.ts";
import { isNative } from "./ocf.ts";

/** By how much of its interval a monitor may start earlier or later than it is due. */
export const SLACK_SHARE = 0.05;
/** And never by more. */
export const SLACK_MOST_MS = 500;
/** So many are gathered: an agent may run programs, which are not all to start at one instant. */
export const MOST_TOGETHER = 24;

/** After a long pause, thousands may be due. So many start in one step, and other work gets its turn before the next. */
export const MOST_AT_ONCE = 100;

/** However soon an agent asks for its next monitor, there is this pause before it. */
export const MIN_RECHECK_PAUSE_MS = 100;

/** By how much this one may be early or late. The first result is waited for; and what is no plugin's call is a program each time. */
function slackMs({ operation, last, isRecheck }: Recurring): number {
  if (last === undefined || isRecheck === true || !isNative(operation.resource)) return 0;
  return Math.min(operation.intervalMs * SLACK_SHARE, SLACK_MOST_MS);
}

/** The monitors that wait for their time. There may be thousands, and only the first few are ever looked at. */
export class Timetable {
  /** Whether they may be early or late. */
  readonly #gathers: boolean;
  /** Who is due first stands first. */
  readonly #waiting: Recurring[] = [];
  /** Asked after every step; undefined: to be worked out. */
  #startMs: number | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(gathers: boolean) {
    this.#gathers = gathers;
  }

  /** It waits until then, and no longer for an earlier time. */
  enter(recurring: Recurring, dueMs: number): void {
    this.remove(recurring);
    recurring.dueMs = dueMs;
    recurring.isRecheck = false;
    this.#waiting.splice(this.#dueBy(dueMs), 0, recurring);
  }

  /** Brings the resource's most frequent monitor forward to the time that its agent has asked for, if that monitor is waiting here. */
  recheck({ recheckAtMs, recurring }: Managed, nowMs: number): void {
    if (recheckAtMs === undefined) return;
    const [first] = [...recurring.values()].sort((a, b) => a.operation.intervalMs - b.operation.intervalMs);
    const dueMs = Math.max(recheckAtMs, nowMs + MIN_RECHECK_PAUSE_MS);
    if (first === undefined || first.dueMs <= dueMs || !this.#waiting.includes(first)) return;
    this.enter(first, dueMs);
    first.isRecheck = true;
  }

  remove(recurring: Recurring): void {
    this.#startMs = undefined;
    const { dueMs } = recurring;
    for (let at = this.#dueBy(dueMs) - 1; at >= 0 && this.#waiting[at]?.dueMs === dueMs; at -= 1) {
      if (this.#waiting[at] === recurring) this.#waiting.splice(at, 1);
    }
  }

  /** When some are to start; infinity when there are none. The first waits no longer than for the last one that becomes due while it can wait. */
  get startMs(): number {
    this.#startMs ??= this.#findStart();
    return Math.max(this.#startMs, this.#notBeforeMs);
  }

  #findStart(): number {
    let startMs = Number.POSITIVE_INFINITY;
    let latestMs = Number.POSITIVE_INFINITY;
    for (const one of this.#waiting.slice(0, this.#gathers ? MOST_TOGETHER : 1)) {
      if (one.dueMs > latestMs) break;
      startMs = one.dueMs;
      latestMs = Math.min(latestMs, one.dueMs + slackMs(one));
    }
    return startMs;
  }

  /** Takes out those that start now: all that are due once one can wait no longer, and of those that may be early as many as fit in. */
  take(nowMs: number): readonly Recurring[] {
    if (this.startMs > nowMs) return [];
    this.#startMs = undefined;
    const due = this.#waiting.splice(0, Math.min(this.#dueBy(nowMs), MOST_AT_ONCE));
    if (due.length === MOST_AT_ONCE) this.#notBeforeMs = nowMs + 1;
    if (!this.#gathers || due.length >= MOST_TOGETHER) return due;
    const soon = this.#waiting.slice(0, this.#dueBy(nowMs + SLACK_MOST_MS));
    const early = soon.filter((one) => one.dueMs - slackMs(one) <= nowMs).slice(0, MOST_TOGETHER - due.length);
    for (const one of early) this.remove(one);
    return [...due, ...early];
  }

  /** How many are due at that time or before. */
  #dueBy(atMs: number): number {
    let [low, high] = [0, this.#waiting.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#waiting[middle]?.dueMs ?? atMs) <= atMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
