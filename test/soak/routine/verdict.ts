// Finds the effects of a step that its plan did not list.

import { baseId } from "../../../runtime/model/cib/resources.ts";
import type { ClusterEvent } from "../../../runtime/services/messages.ts";
import type { PlannedAction } from "../../../runtime/services/scheduler/result.ts";

export type Planned = Pick<PlannedAction, "verb" | "subject">;

/** Observations from the end of the previous step to the end of this one. */
export interface Observed {
  readonly events: readonly Pick<ClusterEvent, "kind" | "code" | "text" | "resource" | "node">[];
  /** The services that have another process or node than before. */
  readonly replaced: readonly string[];
  readonly clients: readonly { readonly name: string; readonly needs: readonly string[]; readonly errors: number }[];
}

/** The fence device and the connections of remote nodes: their moves interrupt nothing. */
const MOVABLE = ["power", "r1", "r2", "r3"];
const OPERATION = /^(start|stop|promote|demote|migrate_to|migrate_from|reload|reload-agent)$/;

/** One sentence for each finding. A planned reload excuses the reload only; nothing excuses a failure or a fence. */
export function unplanned(plan: readonly Planned[], { events, replaced, clients }: Observed): string[] {
  const named = new Set(plan.map(({ subject }) => baseId(subject)));
  const interrupted = new Set(plan.filter(({ verb }) => verb !== "Reload").map(({ subject }) => baseId(subject)));
  for (const id of MOVABLE) interrupted.add(id);
  const isUnplanned = ({ kind, code, resource = "" }: Observed["events"][number]): boolean => {
    if (kind === "fence" || code === "node-unclean" || code === "remote-lost") return true;
    if (kind !== "operation") return false;
    const excused = code.startsWith("reload") ? named : interrupted;
    return code.endsWith("-failed") || (OPERATION.test(code) && !excused.has(baseId(resource)));
  };
  return [
    ...events.filter(isUnplanned).map(({ text }) => text),
    ...replaced.filter((service) => !interrupted.has(service)).map((service) => `${service} was replaced`),
    ...clients
      .filter(({ needs, errors }) => errors > 0 && !needs.some((service) => interrupted.has(service)))
      .map(({ name, errors }) => `${errors} ${name} failed`),
  ];
}
