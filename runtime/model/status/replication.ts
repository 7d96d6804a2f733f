// The replication state of promotable resources: each instance with the report of its latest monitor.

import { given } from "../../kernel/objects.ts";
import { promotablePrimitives } from "./kinds.ts";
import { figureText } from "./reports.ts";
import type { ClusterStatus } from "./schema.ts";
import type { ResourceWord, States } from "./states.ts";

export interface ReplicatedInstance {
  readonly node: string;
  /** Its index in the resource's activities. */
  readonly index: number;
  /** The last known role. */
  readonly isPrimary: boolean;
  /** "streaming, lag 1.5 MiB". Absent if the agent reports nothing, or the report is not current. */
  readonly report?: string;
}

export interface Replication {
  readonly resource: string;
  /** The primary first. */
  readonly instances: readonly ReplicatedInstance[];
}

/** The states in which no monitor renews the report. */
const UNMONITORED: ReadonlySet<ResourceWord | undefined> = new Set(["unknown", "maintenance"] as const);

/** Resources that need attention come first. */
export function replicationOf(status: ClusterStatus, states: States): Replication[] {
  const all = promotablePrimitives(status.resources).map(({ id, activities }): Replication => {
    const instances = activities.map(({ node, role, detail, figures = {} }, index) => {
      const parts = [...(detail === undefined ? [] : [detail]), ...Object.entries(figures).map(figureText)];
      const isCurrent = !UNMONITORED.has(states.instances[id]?.[index] ?? states.resources[id]);
      const report = isCurrent && parts.length > 0 ? parts.join(", ") : undefined;
      return { node, index, isPrimary: role === "Promoted", ...given({ report }) };
    });
    return { resource: id, instances: instances.sort((a, b) => Number(b.isPrimary) - Number(a.isPrimary)) };
  });
  const isFine = ({ resource }: Replication): number => Number(states.resources[resource] === "running");
  return all.sort((a, b) => isFine(a) - isFine(b));
}
