// Exponential backoff for operations that keep failing. The first recovery is immediate; a configuration change or a cleanup resets the backoff.

import { backoff } from "../../../kernel/backoff.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { Operation, OperationResult } from "../../messages.ts";

/** Delay after the second failure. */
export const RETRY_FIRST_MS = 250;
export const RETRY_MAX_MS = 30_000;
/** The failure count resets after this time without a failure. */
const CALM_MS = 120_000;

/** Delayed after any failure of the resource. */
const RECOVERY = new Set(["start", "promote", "migrate_to", "migrate_from"]);

interface Trouble {
  readonly actions: Set<string>;
  failures: number;
  lastMs: number;
  notBeforeMs: number;
}

/** Keyed by node and resource. */
export class OperationRetries {
  readonly #troubles = new Map<string, Trouble>();

  /** Includes failures that the plan ignores. */
  failed({ node, operation }: OperationResult, nowMs: number): void {
    const key = `${node} ${operation.resource.id}`;
    let trouble = this.#troubles.get(key);
    if (trouble === undefined || nowMs - trouble.lastMs > CALM_MS) {
      trouble = { actions: new Set(), failures: 0, lastMs: nowMs, notBeforeMs: nowMs };
      this.#troubles.set(key, trouble);
    }
    trouble.actions.add(operation.action);
    trouble.failures += 1;
    trouble.lastMs = nowMs;
    const pauseMs = trouble.failures < 2 ? 0 : backoff(trouble.failures - 2, RETRY_FIRST_MS, RETRY_MAX_MS);
    trouble.notBeforeMs = nowMs + pauseMs;
  }

  isPaused(node: NodeId, { action, resource }: Operation, nowMs: number): boolean {
    const trouble = this.#troubles.get(`${node} ${resource.id}`);
    if (trouble === undefined || trouble.notBeforeMs <= nowMs) return false;
    return trouble.actions.has(action) || RECOVERY.has(action);
  }

  deadlineMs(nowMs: number): number | undefined {
    let first: number | undefined;
    for (const { notBeforeMs } of this.#troubles.values()) {
      if (notBeforeMs > nowMs) first = earliest(first, notBeforeMs);
    }
    return first;
  }

  clear(): void {
    this.#troubles.clear();
  }
}
