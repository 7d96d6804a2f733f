// How soon something that fails again and again is tried again.
//
// The first recovery is at once: it is what the cluster is for. What goes on failing is tried after pauses that grow, so that a service that
// cannot run, or an action that cannot work, takes no node's time away. People end the pauses by changing the configuration or cleaning up.

import { backoff } from "../../../kernel/backoff.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { Operation, OperationResult } from "../../messages.ts";

/** Pause before the second try after a failure; doubled each time. */
export const RETRY_FIRST_MS = 250;
/** The longest pause. */
export const RETRY_MAX_MS = 30_000;
/** After so long without a failure it counts as the first one again. */
const CALM_MS = 120_000;

/** Actions that wait as well when another one of the resource has failed. */
const RECOVERY = new Set(["start", "promote", "migrate_to", "migrate_from"]);

interface Trouble {
  readonly actions: Set<string>;
  failures: number;
  lastMs: number;
  notBeforeMs: number;
}

/** What has failed of late, by node and resource. */
export class OperationRetries {
  readonly #troubles = new Map<string, Trouble>();

  /** An operation has failed, whether that counts for the plan or not. */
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

  /** The pause before this one is still on. */
  isPaused(node: NodeId, { action, resource }: Operation, nowMs: number): boolean {
    const trouble = this.#troubles.get(`${node} ${resource.id}`);
    if (trouble === undefined || trouble.notBeforeMs <= nowMs) return false;
    return trouble.actions.has(action) || RECOVERY.has(action);
  }

  /** The end of the first pause. */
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
