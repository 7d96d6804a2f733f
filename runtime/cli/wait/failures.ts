// The operations that have failed since a change. The status keeps only the last failure of an instance, so they are collected.

import { baseId } from "../../model/cib/resources.ts";
import { failedReloads } from "../../model/failed-reload.ts";
import type { Snapshot } from "./snapshot.ts";

export interface Failure {
  /** The primitive. */
  readonly resource: string;
  readonly node: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly error: string;
  /** Tells one attempt from the next. */
  readonly attempt: string;
}

/** All that the CIB has on record. */
export function failuresIn({ cib, status }: Snapshot): Failure[] {
  const operations = status.failedOperations.map(
    ({ resource, node, operation, intervalMs, result, reason, epochSeconds, execTimeMs }): Failure => ({
      ...{ resource: baseId(resource), node, operation, intervalMs },
      error: reason === "" ? result : reason,
      attempt: `${resource} ${node} ${operation} ${intervalMs} ${epochSeconds} ${execTimeMs}`,
    }),
  );
  const reloads = failedReloads(cib).map(
    ({ resource, node, reason, transitionKey }): Failure => ({
      ...{ resource: baseId(resource), node, operation: "reload", intervalMs: 0 },
      error: reason,
      attempt: transitionKey,
    }),
  );
  return [...operations, ...reloads];
}

/** "start of web on n1: the port is taken" */
export function failureText({ operation, resource, node, error }: Failure): string {
  return `${operation} of ${resource} on ${node}: ${error}`;
}

export class FailureLog {
  readonly #known: Set<string>;
  readonly #failures: Failure[] = [];

  constructor(before: Snapshot) {
    this.#known = new Set(failuresIn(before).map(({ attempt }) => attempt));
  }

  get all(): readonly Failure[] {
    return this.#failures;
  }

  of(resource: string): Failure[] {
    return this.#failures.filter((one) => one.resource === resource);
  }

  /** Records the new failures that `isRelevant` accepts, and returns them. */
  observe(now: Snapshot, isRelevant: (failure: Failure) => boolean): Failure[] {
    const added = failuresIn(now).filter((one) => !this.#known.has(one.attempt) && isRelevant(one));
    for (const { attempt } of added) this.#known.add(attempt);
    this.#failures.push(...added);
    return added;
  }

  /** An operation whose retry has failed, too. The cluster may retry for ever, and never become idle. */
  get repeated(): Failure | undefined {
    const keys = this.#failures.map(({ resource, node, operation }) => `${resource} ${node} ${operation}`);
    return this.#failures.find((_, at) => keys.indexOf(keys[at] ?? "") < at);
  }
}
