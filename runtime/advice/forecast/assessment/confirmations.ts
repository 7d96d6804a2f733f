// Delays two kinds of faults until they are confirmed: a missing file, and a failover that would fail. Otherwise an
// edit that reaches the nodes one after the other, or a replica that restarts, would page somebody.
//
// Time alone confirms nothing, because the nodes' lists of files differ in age. A fault is confirmed if it is still
// there after ROLLOUT_MS and a renewal, in which all nodes list their files again.

import { FAILOVER_FAILS, MISSING_FILE } from "../../../model/status/fault-codes.ts";
import { type Fault, faultKey, type Readiness } from "../../../model/status/readiness-schema.ts";

/** How long an edit may take to reach all nodes. */
export const ROLLOUT_MS = 60_000;

/** The delay before the next poll, if a fault has become due during the last one. */
const OVERDUE_POLL_MS = 1_000;

const HELD_BACK: ReadonlySet<string> = new Set([MISSING_FILE, FAILOVER_FAILS]);

export class Confirmations {
  readonly #nowMs: () => number;
  readonly #renew: () => Promise<unknown>;
  /** For each unconfirmed fault, the earliest time at which a renewal confirms it. */
  #dueMs: ReadonlyMap<string, number> = new Map();
  /** When the last finished renewal began. */
  #renewedMs = Number.NEGATIVE_INFINITY;

  /** `renew` makes all nodes list their files again. */
  constructor(nowMs: () => number, renew: () => Promise<unknown>) {
    this.#nowMs = nowMs;
    this.#renew = renew;
  }

  /** The time until the next fault is due for its confirmation. Infinite if there is none. */
  get dueInMs(): number {
    const nowMs = this.#nowMs();
    const pending = [...this.#dueMs.values()].filter((dueMs) => dueMs > this.#renewedMs);
    return Math.min(...pending.map((dueMs) => (dueMs > nowMs ? dueMs - nowMs : OVERDUE_POLL_MS)));
  }

  /** Call before the inputs of an assessment are read. */
  async renewIfDue(): Promise<void> {
    const nowMs = this.#nowMs();
    if (![...this.#dueMs.values()].some((dueMs) => dueMs > this.#renewedMs && dueMs <= nowMs)) return;

    await this.#renew();
    this.#renewedMs = Math.max(this.#renewedMs, nowMs);
  }

  /**
   * Moves the faults that still need confirmation to `unconfirmed`. `published`: the faults of the last assessment.
   * They count as confirmed, perhaps by an earlier coordinator.
   */
  sorted(readiness: Readiness, published: readonly Fault[]): Readiness {
    if (!readiness.isCurrent) return readiness;

    const confirmed = new Set(published.map(faultKey));
    const suspects = readiness.faults.filter((fault) => HELD_BACK.has(fault.code) && !confirmed.has(faultKey(fault)));
    const dueMs = (fault: Fault): number => this.#dueMs.get(faultKey(fault)) ?? this.#nowMs() + ROLLOUT_MS;
    this.#dueMs = new Map(suspects.map((fault) => [faultKey(fault), dueMs(fault)]));

    const waiting = suspects.filter((fault) => dueMs(fault) > this.#renewedMs);
    // If only unconfirmed faults remain after the published ones have ended, `failover-fails` is not delayed. Otherwise
    // the end of the risk would be announced, although a failover has been at risk all the time.
    const isLastEnding = published.length > 0 && waiting.length === readiness.faults.length;
    const unconfirmed = waiting.filter(({ code }) => !isLastEnding || code !== FAILOVER_FAILS);
    if (unconfirmed.length === 0) return readiness;
    return { ...readiness, faults: readiness.faults.filter((fault) => !unconfirmed.includes(fault)), unconfirmed };
  }
}
