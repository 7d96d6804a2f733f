// Keeps the readiness assessment current. It runs on the coordinator. It works only while the cluster is quiet, and
// gives up at the next change, so no failover waits for it.
//
// Each round polls the members for what only they know, such as the readings of their fence devices. While their
// answers and the CIB stay the same, the last result is published again without planning. Nothing is stored.
//
// The assessment says whether the cluster would survive the loss of each node (../assess.ts).

import type { Timers } from "../../../kernel/driver.ts";
import { isLarge } from "../../../model/capacity.ts";
import { subtree } from "../../../model/cib/elements.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { patchFailure } from "../../../model/records/patch-turn.ts";
import type { Readiness } from "../../../model/status/readiness-schema.ts";
import type { Basis, Publication } from "../../../protocol/peer/readiness.ts";
import { isSkewed } from "../clocks.ts";
import type { Snapshot } from "../predict.ts";
import { NOT_ASSESSED } from "../readiness.ts";
import { aged, type ClusterState } from "./board.ts";

/** How long the cluster must be unchanged before a round begins. */
export const QUIET_MS = 1_000;
export const LARGE_QUIET_MS = 30_000;
export const POLL_MS = 10_000;
/** The responses grow with the square of the number of members. */
const POLL_MS_PER_MEMBER = 1_000;
/** A published result is valid for this many poll intervals. */
const VALID_POLLS = 3;
/** A date rule can change a plan without any change of the CIB. */
const DATE_RULES_MS = 300_000;

export interface AssessorDeps {
  readonly cluster: ClusterState;
  readonly timers: Pick<Timers, "after" | "nowMs">;
  /** Whether this node is the one that assesses. */
  readonly isResponsible: () => boolean;
  /** Whether actions of a transition are running. */
  readonly isBusy: () => boolean;
  /** The view and the CIB version for which a result is published. */
  readonly basis: () => Basis;
  readonly snapshot: () => Promise<Snapshot | undefined>;
  readonly assess: (snapshot: Snapshot, signal: AbortSignal) => Promise<Readiness>;
  readonly publish: (publication: Publication, snapshot: Snapshot) => void;
  /** The time until a poll is needed, if that is sooner than usual. */
  readonly dueInMs?: () => number | undefined;
  readonly onError: (error: unknown) => void;
}

export class Assessor {
  readonly #deps: AssessorDeps;
  /** Ends the wait for a round, or the round. */
  #cancel: () => void = () => undefined;
  /** The result for the present CIB and view. `key` stands for its other inputs (`keyOf`). */
  #last: { readonly key: string; readonly readiness: Readiness } | undefined;
  /** The last round is over, and the next is a mere poll. */
  #isIdle = false;
  /** The callers of `pollSoon` for whom no round has begun yet. */
  readonly #waiters: (() => void)[] = [];
  #isPolling = false;
  #isStopped = false;

  constructor(deps: AssessorDeps) {
    this.#deps = deps;
  }

  /** Call when a change outdates the assessment. */
  outdated(): void {
    this.#last = undefined;
    this.#isIdle = false;
    this.#isPolling = false;
    this.#takeWaiters()();
    this.#schedule(this.#deps.isResponsible() && isLarge(this.#deps.cluster.cib) ? LARGE_QUIET_MS : QUIET_MS);
  }

  /**
   * Call when the members have read their fence devices. Resolves when the published assessment includes the readings,
   * or is withdrawn. While actions run, it does not wait.
   */
  async pollSoon(): Promise<void> {
    if (!this.#isIdle && !this.#isPolling) return;

    if (this.#isIdle) this.#schedule(0);
    await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
    this.#takeWaiters()();
  }

  /** Removes the present waiters, and returns a function that resolves their promises. */
  #takeWaiters(): () => void {
    const waiters = this.#waiters.splice(0);
    return () => {
      for (const resolve of waiters) resolve();
    };
  }

  #schedule(delayMs: number): void {
    this.#cancel();
    if (this.#isStopped || !this.#deps.isResponsible()) return;
    this.#cancel = this.#deps.timers.after(delayMs, () => this.#poll());
  }

  async #poll(): Promise<void> {
    const { isBusy, cluster, onError } = this.#deps;
    const release = this.#takeWaiters();
    if (isBusy()) {
      release();
      return this.#schedule(QUIET_MS);
    }

    const round = new AbortController();
    this.#cancel = () => round.abort();
    this.#isIdle = false;
    this.#isPolling = true;
    const pollMs = Math.max(POLL_MS, (cluster.standing?.view.members.length ?? 0) * POLL_MS_PER_MEMBER);
    await this.#round(VALID_POLLS * pollMs, round.signal, release).catch(
      (error) => round.signal.aborted || onError(error),
    );
    release();
    if (round.signal.aborted) return;

    this.#isIdle = true;
    this.#isPolling = false;
    this.#schedule(this.#waiters.length > 0 ? 0 : Math.min(pollMs, this.#deps.dueInMs?.() ?? pollMs));
  }

  /**
   * Polls the members, and publishes the result. If the inputs have changed, it first withdraws the published result,
   * calls `onWithdrawn`, and assesses again.
   */
  async #round(validForMs: number, signal: AbortSignal, onWithdrawn: () => void): Promise<void> {
    const { basis, assess, publish, timers } = this.#deps;
    const polledMs = timers.nowMs();
    const snapshot = await this.#deps.snapshot();
    if (snapshot === undefined || signal.aborted) return;

    const key = keyOf(snapshot, timers.nowMs());
    if (this.#last?.key !== key) {
      if (this.#last !== undefined) publish({ basis: basis(), validForMs, readiness: NOT_ASSESSED }, snapshot);
      onWithdrawn();
      // If `assess` throws, this placeholder stays until the next change, so that it does not throw at every poll.
      this.#last = { key, readiness: NOT_ASSESSED };
      const readiness = await assess(snapshot, signal);
      if (signal.aborted) return;
      this.#last = { key, readiness };
    }

    const oldestMs = Math.max(0, ...(snapshot.observations ?? []).map(({ ageMs = 0 }) => ageMs));
    const readiness = aged(this.#last.readiness, oldestMs + timers.nowMs() - polledMs);
    publish({ basis: basis(), validForMs, readiness }, snapshot);
  }
}

/** All that an assessment depends on besides the CIB and the view, without the jitter of measurements. */
function keyOf({ report, observations = [], board }: Snapshot, nowMs: number): string {
  const hasDateRule = subtree(configSection(report.cib, "constraints")).some(({ name }) => name === "date_expression");
  const period = hasDateRule ? Math.floor(nowMs / DATE_RULES_MS) : 0;
  const members = observations.map(({ clockAheadMs, ageMs: _, ...rest }) => [rest, isSkewed(clockAheadMs)]);
  // A node's turn in `systole patch` can become overdue without any change of the CIB.
  const patch = patchFailure(report.cib, report.epochMs);
  return JSON.stringify([period, patch, members, board, report.arbiter?.votes], (name, value: unknown) =>
    name === "tookMs" ? undefined : value,
  );
}
