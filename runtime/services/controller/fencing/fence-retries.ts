// Deduplicates fence requests, which successive plans repeat, and backs off after a failure.

import { backoff } from "../../../kernel/backoff.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { FenceAction } from "../../fencer/fencer.ts";
import type { TransitionGraph } from "../../transition.ts";

export const FENCE_RETRY_FIRST_MS = 1000;
/** Fencing is never given up, because the node's resources cannot be recovered without it. */
export const FENCE_RETRY_MAX_MS = 30_000;

interface Trouble {
  failures: number;
  notBeforeMs: number;
}

/** Keyed by target name. */
export class FenceRetries {
  readonly #asked = new Map<string, FenceAction>();
  readonly #troubles = new Map<string, Trouble>();

  isPaused(target: string, nowMs: number): boolean {
    return (this.#troubles.get(target)?.notBeforeMs ?? nowMs) > nowMs;
  }

  /** True if some fence has failed and not succeeded since. */
  get isTroubled(): boolean {
    return this.#troubles.size > 0;
  }

  /** A leaving coordinator waits for every fence, except failed ones: they may fail forever, and the next coordinator retries them. */
  spareLeavers(graph: TransitionGraph): TransitionGraph {
    if (!this.isTroubled) return graph;
    const failed = graph.synapses.filter(
      ({ action }) => action.operation === "stonith" && this.#troubles.has(action.node ?? ""),
    );
    const ids = new Set(failed.map(({ action }) => action.id));
    const synapses = graph.synapses.map((synapse) =>
      synapse.action.operation === "do_shutdown"
        ? { ...synapse, inputs: synapse.inputs.filter((id) => !ids.has(id)) }
        : synapse,
    );
    return { ...graph, synapses };
  }

  /** Returns false if the same fence is already pending. */
  ask(target: string, action: FenceAction): boolean {
    if (this.#asked.get(target) === action) return false;
    this.#asked.set(target, action);
    return true;
  }

  succeeded(target: string): void {
    this.#asked.delete(target);
    this.#troubles.delete(target);
  }

  dropped(target: string): void {
    this.#asked.delete(target);
  }

  /** A failure during the backoff does not extend it. */
  failed(target: string, nowMs: number): void {
    this.#asked.delete(target);
    if (this.isPaused(target, nowMs)) return;
    const failures = this.#troubles.get(target)?.failures ?? 0;
    const pauseMs = backoff(failures, FENCE_RETRY_FIRST_MS, FENCE_RETRY_MAX_MS);
    this.#troubles.set(target, { failures: failures + 1, notBeforeMs: nowMs + pauseMs });
  }

  deadlineMs(targets: readonly string[], nowMs: number): number | undefined {
    let first: number | undefined;
    for (const target of targets) {
      if (this.isPaused(target, nowMs)) first = earliest(first, this.#troubles.get(target)?.notBeforeMs);
    }
    return first;
  }

  /** Resets the backoff after a change of devices or members. */
  endPauses(): void {
    this.#troubles.clear();
  }

  /** Outcomes may be lost during view formation, so everything is requested again. The fencer merges duplicates. */
  clear(): void {
    this.#asked.clear();
    this.#troubles.clear();
  }
}
