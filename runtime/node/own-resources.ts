// Passes what this node's own resources do to the statistics and to the availability record.

import { monitoredRole } from "../services/availability/sightings.ts";
import type { PluginCall, PluginOutcome } from "../services/calls.ts";
import type { OperationResult } from "../services/operation.ts";
import type { Statistics } from "./statistics.ts";

export interface ResourceObserver {
  result(result: OperationResult): void;
  /** A recurring monitor has ended. Only a changed outcome is also a result. */
  monitored(resource: string, outcome: PluginOutcome, tookMs: number): void;
  attribute(name: string, value: string | null): void;
}

export class OwnResources {
  observer: ResourceObserver | undefined;
  readonly #statistics: Statistics;
  /** Of the promoted instances, by `performance.now()`. */
  readonly #monitorStartsMs = new Map<string, number>();

  constructor(statistics: Statistics) {
    this.#statistics = statistics;
  }

  result(result: OperationResult): void {
    this.#statistics.addResult(result);
    this.observer?.result(result);
  }

  called(request: PluginCall, outcome: PluginOutcome, tookMs: number): void {
    if (request.kind !== "resource-agent" || request.call.intervalMs === 0) return;
    const { resource } = request.call;
    this.#statistics.add(resource, "monitor", tookMs);
    this.observer?.monitored(resource.id, outcome, tookMs);

    if (monitoredRole(outcome) === "promoted") this.#monitorStartsMs.set(resource.id, performance.now() - tookMs);
  }

  /** When the last monitor began that found the resource promoted. */
  lastMonitorStartMs(resource: string): number {
    return this.#monitorStartsMs.get(resource) ?? Number.NEGATIVE_INFINITY;
  }
}
