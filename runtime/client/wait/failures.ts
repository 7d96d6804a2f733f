// Collects the operations that have failed since a change. The status keeps only the last failure of each instance.

import { baseId } from "../../model/cib/resources.ts";
import { failedReloads, isReload } from "../../model/history/failed-reload.ts";
import type { Snapshot } from "./snapshot.ts";

export interface Failure {
  /** The primitive, or the bundle of an implicit resource. */
  readonly resource: string;
  /** What has failed: the primitive, or the implicit resource. */
  readonly part: string;
  readonly node: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly error: string;
  /** Identifies the attempt. */
  readonly attempt: string;
  /** A reload that has failed while the service kept running. The cluster does not recover it. */
  readonly keepsRunning?: true;
}

export function failuresIn(snapshot: Snapshot): Failure[] {
  const { cib, status } = snapshot;
  const operations = status.failedOperations.map(
    ({ resource, node, operation, intervalMs, result, reason, epochSeconds, execTimeMs }): Failure => ({
      resource: snapshot.primitiveOf(resource),
      part: baseId(resource),
      node,
      operation,
      intervalMs,
      error: reason === "" ? result : reason,
      attempt: `${resource} ${node} ${operation} ${intervalMs} ${epochSeconds} ${execTimeMs}`,
    }),
  );

  const reloads = failedReloads(cib).map(
    ({ resource, node, reason, transitionKey }): Failure => ({
      resource: baseId(resource),
      part: baseId(resource),
      node,
      operation: "reload",
      intervalMs: 0,
      error: reason,
      attempt: transitionKey,
      keepsRunning: true,
    }),
  );

  return [...operations, ...reloads];
}

/** "start of web on n1: the port is taken" */
export function failureText({ operation, part, node, error }: Failure): string {
  return `${operation} of ${part} on ${node}: ${error}`;
}

export class FailureLog {
  readonly #known: Set<string>;
  readonly #failures: Failure[] = [];
  readonly #after: Snapshot;

  /** `before` and `after`: without and with the change. */
  constructor(before: Snapshot, after: Snapshot) {
    this.#after = after;
    this.#known = new Set(failuresIn(before).map(({ attempt }) => attempt));
  }

  get all(): readonly Failure[] {
    return this.#failures;
  }

  of(resource: string): Failure[] {
    return this.#failures.filter((failure) => failure.resource === resource);
  }

  /** Records the new failures that `isRelevant` accepts, and returns them. */
  observe(now: Snapshot, isRelevant: (failure: Failure) => boolean): Failure[] {
    const added = failuresIn(now)
      .filter((failure) => !this.#known.has(failure.attempt) && isRelevant(failure))
      .map((failure) => (this.#isReload(failure) ? { ...failure, operation: "reload" } : failure));
    for (const { attempt } of added) this.#known.add(attempt);
    this.#failures.push(...added);
    return added;
  }

  /**
   * The history records a failed reload as a start, or after a timeout as a probe. Only the plan distinguishes them.
   */
  #isReload({ resource, node, operation }: Failure): boolean {
    if (operation !== "start" && operation !== "probe") return false;
    if (this.of(resource).some((failure) => failure.node === node)) return false;
    return this.#after.planned(resource).actions.some((action) => action.node === node && isReload(action.operation));
  }

  /** An operation whose retry has failed, too. The cluster may retry for ever, and never become idle. */
  get repeated(): Failure | undefined {
    const keys = this.#failures.map(({ part, node, operation }) => `${part} ${node} ${operation}`);
    return this.#failures.find((_, at) => keys.indexOf(keys[at] ?? "") < at);
  }
}
