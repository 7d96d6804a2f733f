// Holds a missing file and a failing failover back from the faults until they are confirmed, so that an edit that
// reaches the nodes one after the other, or a replica that restarts, pages nobody.
//
// Time alone confirms nothing, because the lists of the nodes differ in age. All nodes must have looked again.

import { FAILOVER_FAILS, MISSING_FILE } from "../../../model/status/fault-codes.ts";
import type { Fault, Readiness } from "../../../model/status/readiness-schema.ts";
import { faultKey } from "../readiness.ts";

/** How long an edit may take to reach all nodes. */
export const ROLLOUT_MS = 60_000;

/** For a fault that has become due during a poll. */
const OVERDUE_POLL_MS = 1_000;

const HELD_BACK: ReadonlySet<string> = new Set([MISSING_FILE, FAILOVER_FAILS]);

export class Confirmations {
  readonly #nowMs: () => number;
  readonly #renew: () => Promise<unknown>;
  /** For each unconfirmed fault: from when a renewal confirms it. */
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

  /** `published`: the faults of the last assessment, which an earlier coordinator may have confirmed. */
  sorted(readiness: Readiness, published: readonly Fault[]): Readiness {
    if (!readiness.isCurrent) return readiness;

    const confirmed = new Set(published.map(faultKey));
    const suspects = readiness.faults.filter((fault) => HELD_BACK.has(fault.code) && !confirmed.has(faultKey(fault)));
    const dueMs = (fault: Fault): number => this.#dueMs.get(faultKey(fault)) ?? this.#nowMs() + ROLLOUT_MS;
    this.#dueMs = new Map(suspects.map((fault) => [faultKey(fault), dueMs(fault)]));

    // A failover that still fails when the last fault ends does not wait, because the risk has never ended.
    const waiting = suspects.filter((fault) => dueMs(fault) > this.#renewedMs);
    const isLastEnding = published.length > 0 && waiting.length === readiness.faults.length;
    const unconfirmed = waiting.filter(({ code }) => !isLastEnding || code !== FAILOVER_FAILS);
    if (unconfirmed.length === 0) return readiness;
    return { ...readiness, faults: readiness.faults.filter((fault) => !unconfirmed.includes(fault)), unconfirmed };
  }
}
