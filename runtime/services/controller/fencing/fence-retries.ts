// Deduplicates fence requests, which successive plans repeat, and backs off after a failure.

import { backoff } from "../../../kernel/backoff.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { FenceAction } from "../../fencer/fencer.ts";
import type { TransitionGraph } from "../../transition.ts";

export const FENCE_RETRY_FIRST_MS = 1000;
/** The longest pause. Fencing is never given up, because the node's resources cannot be recovered without it. */
export const FENCE_RETRY_MAX_MS = 30_000;

interface BackoffState {
  failures: number;
  notBeforeMs: number;
}

/** Keyed by target name. */
export class FenceRetries {
  readonly #pending = new Map<string, FenceAction>();
  readonly #backoffs = new Map<string, BackoffState>();

  isPaused(target: string, nowMs: number): boolean {
    return (this.#backoffs.get(target)?.notBeforeMs ?? nowMs) > nowMs;
  }

  /** True if some fence has failed and not succeeded since. */
  get hasFailures(): boolean {
    return this.#backoffs.size > 0;
  }

  /**
   * Returns the graph in which no shutdown waits for a fence that has failed before. Such a fence may fail forever, and
   * the next coordinator retries it.
   */
  unblockShutdowns(graph: TransitionGraph): TransitionGraph {
    if (!this.hasFailures) return graph;
    const failed = graph.synapses.filter(
      ({ action }) => action.operation === "stonith" && this.#backoffs.has(action.node ?? ""),
    );
    const ids = new Set(failed.map(({ action }) => action.id));
    const synapses = graph.synapses.map((synapse) =>
      synapse.action.operation === "do_shutdown"
        ? { ...synapse, inputs: synapse.inputs.filter((id) => !ids.has(id)) }
        : synapse,
    );
    return { ...graph, synapses };
  }

  isPending(target: string): boolean {
    return this.#pending.has(target);
  }

  /** Marks a fence as pending. Returns false if the same fence is pending already. */
  request(target: string, action: FenceAction): boolean {
    if (this.#pending.get(target) === action) return false;
    this.#pending.set(target, action);
    return true;
  }

  succeeded(target: string): void {
    this.#pending.delete(target);
    this.#backoffs.delete(target);
  }

  dropped(target: string): void {
    this.#pending.delete(target);
  }

  /** Begins the next pause. A failure during a pause does not extend it. */
  failed(target: string, nowMs: number): void {
    this.#pending.delete(target);
    if (this.isPaused(target, nowMs)) return;
    const failures = this.#backoffs.get(target)?.failures ?? 0;
    const pauseMs = backoff(failures, FENCE_RETRY_FIRST_MS, FENCE_RETRY_MAX_MS);
    this.#backoffs.set(target, { failures: failures + 1, notBeforeMs: nowMs + pauseMs });
  }

  deadlineMs(targets: readonly string[], nowMs: number): number | undefined {
    let first: number | undefined;
    for (const target of targets) {
      if (this.isPaused(target, nowMs)) first = earliest(first, this.#backoffs.get(target)?.notBeforeMs);
    }
    return first;
  }

  /** Resets the backoff after a change of devices or members. */
  resetBackoff(): void {
    this.#backoffs.clear();
  }

  /**
   * Forgets all fences, so that they are requested again: outcomes may be lost while a view forms. The fencer merges
   * duplicates.
   */
  clear(): void {
    this.#pending.clear();
    this.#backoffs.clear();
  }
}
