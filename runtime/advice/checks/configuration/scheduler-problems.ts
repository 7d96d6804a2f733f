// What the scheduler finds in a configuration, for the commands that verify one.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { EventCode } from "../../../kernel/event-codes.ts";
import { type Diagnostic, locationOf } from "../../../model/validate/diagnostic.ts";
import { surveyCib } from "../../../model/validate/structure.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { type Cluster, type PlanRemark, schedule, scheduleCluster } from "../../../services/scheduler/mod.ts";
import { readCluster } from "../../../services/scheduler/read.ts";
import { scheduleOptionsAt } from "../../schedule-options.ts";

/** The scheduler's problems that concern the cluster's state, not its configuration. */
export const OF_STATE: ReadonlySet<EventCode> = new Set([
  "multiply-active",
  "unclean-not-fenced",
  "stopped-until-unfenced",
]);

/** The codes that the validation or the check of the agents reports already. */
const CHECKED_ELSEWHERE: ReadonlySet<EventCode> = new Set(["no-fence-device", "agent-not-promotable"]);

/**
 * Lists what the scheduler objects to. All are warnings, because a cluster accepts such a configuration. `validated`:
 * the result of `validateCib`.
 */
export function schedulerProblems(
  cib: Element,
  validated: readonly Diagnostic[],
  epochMs: number,
): Diagnostic<EventCode>[] {
  const configuration = childNamed(cib, "configuration");
  if (configuration === undefined || validated.some(({ severity }) => severity === "error")) return [];

  const cluster = readCluster(cib, scheduleOptionsAt(epochMs));
  const problems = [...cluster.problems, ...ticketFences(cluster), ...enforcements(cluster)]
    .filter(({ code }) => !OF_STATE.has(code) && !CHECKED_ELSEWHERE.has(code))
    .filter(({ code, element }) => code !== "constraint-ignored" || !namesCloneMember(element, validated));
  if (problems.length === 0) return [];

  const root = { parent: undefined, name: "cib", id: undefined };
  const { byId } = surveyCib(cib);
  return problems.map(({ code, element = "", text }) => {
    const place = byId.get(element)?.place ?? root;
    return { severity: "warning", code, ...locationOf(place), text };
  });
}

/** Warns of each node that the next plan fences, because a resource runs there without its ticket. */
function ticketFences({ distrusted }: Cluster): PlanRemark[] {
  return [...distrusted].flatMap(([{ name }, cause]): PlanRemark[] => {
    if (cause.kind !== "ticket-lost") return [];

    const text = `The next plan fences ${name}, because "${cause.instance.id}" runs there without the ticket "${cause.ticket}". Change the loss-policy if that is not wanted.`;
    return [{ severity: "warning", code: "constraint-enforced", element: cause.constraint, text }];
  });
}

/** The codes of the scheduler's reasons that come from a ticket, a location or a colocation constraint. */
const COMPELLING: ReadonlySet<string> = new Set(["ticket", "location-ban", "colocation", "anti-colocation"]);

/**
 * Warns of each running instance that the next plan stops, moves or demotes for a mandatory constraint. Pacemaker or an
 * earlier release may have let it run against that constraint.
 */
function enforcements(cluster: Cluster): PlanRemark[] {
  const { cib, options } = cluster.definitions;
  const goesDown = ({ operation }: { operation: string }) => operation === "stop" || operation === "demote";
  if (cluster.instances.every(({ active }) => active.length === 0)) return [];
  if (!scheduleCluster(cluster).graph.synapses.some(({ action }) => goesDown(action))) return [];

  const instances = schedule(cib, { ...options, explain: true }).explanation?.instances ?? [];
  return instances.flatMap(({ resource, node, actions }): PlanRemark[] => {
    const action = actions.findLast((step) => goesDown(step) && step.state === "planned");
    const reasons = action?.because.flatMap(
      (reason) => (reason.code === "promotion-forbidden" && reason.because) || reason,
    );
    const reason = reasons?.find(({ code, score = INFINITY }) => COMPELLING.has(code) && Math.abs(score) >= INFINITY);
    if (action === undefined || reason?.constraint === undefined) return [];

    const moves = node !== undefined && node !== action.node;
    const change = moves ? `moves "${resource}" to ${node}` : `${action.operation}s "${resource}" on ${action.node}`;
    const text = `The next plan ${change}, because ${reason.text}. Change the constraint if that is not wanted.`;
    return [{ severity: "warning", code: "constraint-enforced", element: reason.constraint, text }];
  });
}

/** True if the validation has reported that the constraint names a member of a clone. */
export function namesCloneMember(constraint: string | undefined, validated: readonly Diagnostic[]): boolean {
  return validated.some(({ code, path }) => code === "clone-member" && path.includes(`[@id='${constraint}']`));
}
