// The downtime in the preview of a change. It comes from the estimator of what-if (what-if/interruptions.ts).

import { baseId } from "../../model/cib/resources.ts";
import type { PlannedAction } from "../../services/scheduler/mod.ts";
import type { Connection } from "../connection.ts";
import type { CibPair, Interruption } from "./types.ts";

/**
 * Estimates the downtime of the services that `actions` interrupt. `actions` are what the change adds to the plan. A
 * service gets no estimate if the duration of one of its steps was never recorded.
 */
export async function estimateDowntime(
  connection: Connection,
  change: CibPair,
  actions: readonly PlannedAction[],
): Promise<readonly Interruption[]> {
  // Only an interruption that ends has a duration.
  const temporary = actions.filter(({ kind, interrupts }) => interrupts && kind !== "stop" && kind !== "fence");
  const ids = new Set(temporary.map(({ subject }) => baseId(subject)));
  if (ids.size === 0) return [];

  // Imported on demand, because the scheduler is large.
  const { interruptionsOf } = await import("./interruptions.ts");
  return (await interruptionsOf(connection, change)).filter(({ resource }) => ids.has(baseId(resource)));
}

/** "web: about 3 s of downtime (estimate)." */
export function formatInterruption({ resource, durationMs }: Interruption): string {
  const time = durationMs < 1000 ? "less than 1 s" : `about ${Math.round(durationMs / 1000)} s`;
  return `${resource}: ${time} of downtime (estimate).`;
}
