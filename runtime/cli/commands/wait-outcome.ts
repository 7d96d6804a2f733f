// The verdict of every command that waits: which operations have failed since its change, and whether the cluster has made up for them.

import type { Element } from "../../kernel/cib/element.ts";
import type { Activity, ClusterStatus, FailedOperation } from "../../model/status/schema.ts";
import { failedOperationTexts } from "../../model/status/words.ts";
import { clusterStatus } from "../../model/status.ts";
import { byPrimitive } from "../../services/scheduler/explain/goal.ts";
import type { Schedule } from "../../services/scheduler/result.ts";
import { scheduleNow } from "./cib-plan.ts";

/** Of each primitive of a resource, what it does where. */
export type Activities = ReadonlyMap<string, readonly Activity[]>;

/** Whether it is known to run there, and has not failed. On an unclean node the role is only the last that was known. */
export const isRunning = ({ role, failed, unclean }: Activity): boolean => role !== "Stopped" && !failed && !unclean;

/** A primitive with fewer running or promoted instances than the change was to give it. */
export interface Shortfall {
  readonly resource: string;
  readonly text: string;
  /** No operation has failed: its agent may still be choosing the instance to promote. */
  readonly mayResolve: boolean;
}

/** Compares the cluster with the plan that followed from a change. */
export class Outcome {
  readonly #changed: Element;
  readonly #known: Set<string>;
  /** The status keeps only the last failure of an instance, so they are collected. */
  readonly #failures: FailedOperation[] = [];
  #plan: Schedule | undefined;

  /** `changed`: the CIB as the change has left it, before the cluster has acted on it. */
  constructor(changed: Element) {
    this.#changed = changed;
    this.#known = new Set(clusterStatus(changed).failedOperations.map(identityOf));
  }

  /** What the cluster was to do. */
  get plan(): Schedule {
    this.#plan ??= scheduleNow(this.#changed);
    return this.#plan;
  }

  /** Records the new failures of these primitives, and returns a line for each. */
  observe({ failedOperations }: ClusterStatus, found: Activities): string[] {
    const added = failedOperations.filter((one) => found.has(one.resource) && !this.#known.has(identityOf(one)));
    for (const failure of added) this.#known.add(identityOf(failure));
    this.#failures.push(...added);
    return failedOperationTexts(added);
  }

  get failureLines(): string[] {
    return failedOperationTexts(this.#failures);
  }

  /** Whether a retry has failed, too. The cluster may retry for ever, so it would never come to rest. */
  get keepsFailing(): boolean {
    const attempts = this.#failures
      .filter(({ operation }) => operation !== "monitor")
      .map(({ resource, node, operation }) => `${resource} ${node} ${operation}`);
    return new Set(attempts).size < attempts.length;
  }

  shortfalls(found: Activities): Shortfall[] {
    return [...found].flatMap(([resource, activities]) => this.#shortfallOf(resource, activities) ?? []);
  }

  #shortfallOf(resource: string, activities: readonly Activity[]): Shortfall | undefined {
    const failed = this.#failures.filter((one) => one.resource === resource).map(({ operation }) => operation);
    const { placements = [], actions = [] } = byPrimitive(this.plan).get(resource) ?? {};
    const running = activities.filter(isRunning);
    const placed = placements.filter(({ node, role }) => node !== undefined && role !== "Stopped");
    if (failed.length > 0 && running.length < placed.length) {
      const text = `${resource} runs on ${running.length} of ${placed.length} planned nodes.`;
      return { resource, text, mayResolve: false };
    }
    if (!failed.includes("promote") && !actions.some(({ operation }) => operation === "promote")) return undefined;
    // A clone that has yet to start has no promotion scores, so its first plan promotes nothing.
    const wanted = Math.max(1, placed.filter(({ role }) => role === "Promoted").length);
    const promoted = running.filter(({ role }) => role === "Promoted").length;
    if (placed.length === 0 || promoted >= wanted) return undefined;
    const text = `${resource} is ${promoted === 0 ? "not promoted" : `promoted on ${promoted} of ${wanted} planned nodes`}.`;
    return { resource, text, mayResolve: failed.length === 0 };
  }
}

function identityOf({ resource, node, operation, intervalMs, epochSeconds, execTimeMs }: FailedOperation): string {
  return JSON.stringify([resource, node, operation, intervalMs, epochSeconds, execTimeMs]);
}
