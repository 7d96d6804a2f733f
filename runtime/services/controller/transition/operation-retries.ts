// Exponential backoff for operations that keep failing. The first recovery is immediate; a configuration change or a
// cleanup resets the backoff.

import { backoff } from "../../../kernel/backoff.ts";
import { earliest } from "../../../kernel/machine.ts";
import { BACKOFF_FIRST_MS, BACKOFF_RESET_MS } from "../../../model/records/retries.ts";
import type { NodeKey, Operation, OperationResult } from "../../operation.ts";

const MAX_PAUSE_MS = 30_000;

/** The operations that are delayed after any failure of the resource. Others are delayed only if they have failed. */
const RECOVERY = new Set(["start", "promote", "migrate_to", "migrate_from"]);

interface BackoffState {
  readonly actions: Set<string>;
  failures: number;
  lastMs: number;
  notBeforeMs: number;
}

/** Keyed by node and resource. */
export class OperationRetries {
  readonly #backoffs = new Map<string, BackoffState>();

  /** Counts a failure, even one that the plan ignores. */
  failed({ node, operation }: OperationResult, nowMs: number): void {
    const key = `${node} ${operation.resource.id}`;
    let state = this.#backoffs.get(key);
    if (state === undefined || nowMs - state.lastMs > BACKOFF_RESET_MS) {
      state = { actions: new Set(), failures: 0, lastMs: nowMs, notBeforeMs: nowMs };
      this.#backoffs.set(key, state);
    }
    state.actions.add(operation.action);
    state.failures += 1;
    state.lastMs = nowMs;
    const pauseMs = state.failures < 2 ? 0 : backoff(state.failures - 2, BACKOFF_FIRST_MS, MAX_PAUSE_MS);
    state.notBeforeMs = nowMs + pauseMs;
  }

  isPaused(node: NodeKey, { action, resource }: Operation, nowMs: number): boolean {
    const state = this.#backoffs.get(`${node} ${resource.id}`);
    if (state === undefined || state.notBeforeMs <= nowMs) return false;
    return state.actions.has(action) || RECOVERY.has(action);
  }

  deadlineMs(nowMs: number): number | undefined {
    let first: number | undefined;
    for (const { notBeforeMs } of this.#backoffs.values()) {
      if (notBeforeMs > nowMs) first = earliest(first, notBeforeMs);
    }
    return first;
  }

  clear(): void {
    this.#backoffs.clear();
  }
}
