// Violation: a service of a killed remote node is not back within the node's detection time, its fence and a second.
// A drill creates this checker at the kill.

import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";
import { GUEST, GUEST_MACHINE } from "../remote/dials.ts";

const MARGIN_MS = 1_000;
/** After this much more, the service counts as never back. */
const PATIENCE_MS = 30_000;

export interface ExpectedFailover {
  readonly victim: NodeFacts;
  readonly services: readonly string[];
  readonly sinceMs: number;
  readonly detectionMs: number;
  /** A longer fence excuses nothing. */
  readonly maxFenceMs: number;
}

export class RemoteFailoverLate implements Checker {
  readonly name = "remote-failover-late";
  readonly sees = ["event", "resource", "started", "second", "healed"] as const;
  /** The measured times, once the failover has ended or was given up. */
  result: string | undefined;
  readonly #expected: ExpectedFailover;
  readonly #missing: Set<string>;
  #fenceBeganMs: number | undefined;
  #fenceEndedMs: number | undefined;

  constructor(expected: ExpectedFailover) {
    this.#expected = expected;
    this.#missing = new Set(expected.services);
  }

  see(seen: Observation, { nowMs }: Facts): string | undefined {
    if (seen.seen === "healed") this.result ??= "interrupted";
    if (this.result !== undefined) return undefined;

    this.#timeFence(seen, nowMs);
    if (seen.seen === "resource" && seen.state === "running") this.#missing.delete(seen.resource);

    const { victim, sinceMs, detectionMs, maxFenceMs } = this.#expected;
    const fenceMs = (this.#fenceEndedMs ?? nowMs) - (this.#fenceBeganMs ?? this.#fenceEndedMs ?? nowMs);
    const boundMs = detectionMs + Math.min(fenceMs, maxFenceMs) + MARGIN_MS;
    const tookMs = nowMs - sinceMs;
    if (this.#missing.size > 0 && tookMs < boundMs + PATIENCE_MS) return undefined;

    const outcome = this.#missing.size === 0 ? "back" : `${[...this.#missing].join(", ")} not back`;
    this.result = `${outcome} after ${seconds(tookMs)}, fence ${seconds(fenceMs)}, bound ${seconds(boundMs)}`;
    return tookMs > boundMs ? `${victim.name} was killed: ${this.result}` : undefined;
  }

  /** The fence of a guest is the restart of its machine. */
  #timeFence(seen: Observation, nowMs: number): void {
    const { victim } = this.#expected;
    if (victim.name === GUEST) {
      if (seen.seen === "resource" && seen.resource === GUEST_MACHINE) this.#fenceBeganMs ??= nowMs;
      if (seen.seen === "started" && seen.node === victim) this.#fenceEndedMs = nowMs;
    } else if (seen.seen === "event" && seen.event.node === victim.name) {
      if (seen.event.code === "fence-begins") this.#fenceBeganMs ??= nowMs;
      if (seen.event.code === "fenced") this.#fenceEndedMs ??= nowMs;
    }
  }
}

function seconds(durationMs: number): string {
  return `${(durationMs / 1_000).toFixed(2)} s`;
}
