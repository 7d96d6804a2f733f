// The transition summary: one line for each node step, and for each instance that changes.

import { flatMap } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { byPriority, instancesIn, roleOf } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import { isPromotableRole } from "../place/bond-roles.ts";
import type { Placement } from "../place/placement.ts";
import type { PlannedAction } from "../result.ts";
import { leftoverNode } from "./goal.ts";
import { pathAlong } from "./path.ts";
import type { NodeStep, Path, RoleStep, Steps } from "./step.ts";
import { nodeReason, reasonOf } from "./summary-reasons.ts";

/** The steps that could run, but which the verifier has left out of the graph. */
type Dropped = Pick<ReadonlySet<RoleStep | NodeStep>, "has">;

export function summaryOf(cluster: Cluster, placement: Placement, steps: Steps, dropped: Dropped): PlannedAction[] {
  const nodeSteps = steps.nodeSteps.filter((step) => runs(step, dropped)).reverse();
  const instances = flatMap(byPriority(cluster.services), instancesIn);
  return [
    ...nodeSteps.map((step) => nodeAction(cluster, step)),
    ...flatMap(instances, (instance) => {
      const path = steps.paths[instance.index];
      return path === undefined || path.steps.length === 0 ? [] : instanceActions(instance, path, placement, dropped);
    }),
  ];
}

function runs(step: RoleStep | NodeStep, dropped: Dropped): boolean {
  return step.blocked === undefined && !dropped.has(step);
}

function nodeAction(cluster: Cluster, step: NodeStep): PlannedAction {
  const { operation, node } = step;
  if (operation === "shutdown") return { verb: "Shutdown", subject: node.name, detail: "" };

  const host = operation === "fence" ? cluster.links.get(node)?.host : undefined;
  const action = operation === "unfence" ? "on" : cluster.definitions.properties.fencingAction;
  const subject = host === undefined ? node.name : `${node.name} (resource: ${host.id})`;
  return { verb: `Fence (${action})`, subject, detail: "", reason: nodeReason(step.why) };
}

function instanceActions(instance: Instance, path: Path, placement: Placement, dropped: Dropped): PlannedAction[] {
  const subject = instance.id;
  const ifBlocked = (step: RoleStep) => (runs(step, dropped) ? undefined : step);
  const stepOf = (operation: RoleStep["operation"]) => path.steps.find((step) => step.operation === operation);
  const action = (verb: string, detail: string, step?: RoleStep): PlannedAction => {
    if (step === undefined) return { verb, subject, detail };
    const reason = reasonOf(step, placement, dropped.has(step));
    return runs(step, dropped) ? { verb, subject, detail, reason } : { verb, subject, detail, reason, blocked: true };
  };

  const [start, promote, demote, reload] = (["start", "promote", "demote", "reload-agent"] as const).map(stepOf);
  const stops = path.steps.filter(({ operation, why }) => operation === "stop" && !isLeftover(why));
  const stop = stops[0];
  const role = roleOf(instance);
  const placeOf = ({ node }: RoleStep) => (isPromotableRole(role) ? `${role} ${node.name}` : node.name);

  if (start?.migration !== undefined)
    return [action("Migrate", `${start.migration.source.name} -> ${start.migration.target.name}`, ifBlocked(start))];
  if (stop !== undefined && (start === undefined || !runs(start, dropped)))
    return stops.map((step) => action("Stop", placeOf(step), step));
  if (stop !== undefined && start !== undefined) {
    const running = path.steps.filter((step) => runs(step, dropped));
    const detail = changeText(instance, stop, start, pathAlong(instance, running));
    const surplusOn = stops.filter(({ implied }) => implied !== "expected").map(({ node }) => node.name);
    const surplus = start.implied === "expected" ? { surplusOn } : {};
    if (hasFailed(instance, stop)) return [{ ...action("Recover", detail), ...surplus }];
    if (stop.node !== start.node) return [{ ...action("Move", detail), ...surplus }];
    const restart = { ...action("Restart", detail, stop), ...surplus };
    return [role === "Promoted" ? { ...restart, promoted: true } : restart];
  }

  if (promote !== undefined && role === "Promoted")
    return [action(demote === undefined ? "Promote" : "Re-promote", placeOf(promote), ifBlocked(promote))];
  if (promote !== undefined) return [action("Promote", `${role} -> Promoted ${promote.node.name}`, ifBlocked(promote))];
  if (demote !== undefined) return [action("Demote", `Promoted -> Unpromoted ${demote.node.name}`, ifBlocked(demote))];
  if (start !== undefined && start.why.kind !== "pending") return [action("Start", start.node.name, ifBlocked(start))];
  return reload === undefined ? [] : [action("Reload", placeOf(reload), ifBlocked(reload))];
}

/** What runs in a guest that is fenced has failed with it. */
function hasFailed({ active }: Instance, { node, implied }: RoleStep): boolean {
  return active.some(({ failed }) => failed !== undefined) || (node.kind === "guest" && implied === "fence");
}

function isLeftover(why: RoleStep["why"]): boolean {
  return why.kind === "unfinished-migration" && leftoverNode(why.migration) !== undefined;
}

/** "n1", "n1 -> n2", "Promoted n1", "Promoted -> Unpromoted n1" or "Promoted n1 -> Unpromoted n2". */
function changeText(instance: Instance, stop: RoleStep, start: RoleStep, { role: after }: Path): string {
  const before = roleOf(instance);
  const from = stop.node.name;
  const to = start.node.name;
  if (before === "Started" && after !== "Promoted") return from === to ? from : `${from} -> ${to}`;
  if (before === after) return from === to ? `${before} ${from}` : `${from} -> ${to} ${after}`;
  return from === to ? `${before} -> ${after} ${from}` : `${before} ${from} -> ${after} ${to}`;
}
