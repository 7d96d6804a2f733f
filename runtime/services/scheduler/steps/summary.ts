// The transition summary: one line for each node step, and for each instance that changes.

import { flatMap } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { byPriority, instancesIn, roleOf } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import { isPromotableRole } from "../place/bond-roles.ts";
import type { Placement } from "../place/placement.ts";
import type { PlannedAction, ResourceActionKind } from "../result.ts";
import { leftoverNode } from "./goal.ts";
import { pathAlong } from "./path.ts";
import type { NodeStep, Path, RoleStep, Steps } from "./step.ts";
import { nodeReason, reasonOf } from "./summary-reasons.ts";

/** The steps that could run, but which the verifier has left out of the graph. */
type Dropped = Pick<ReadonlySet<RoleStep | NodeStep>, "has">;

const VERBS: Readonly<Record<ResourceActionKind, string>> = {
  start: "Start",
  stop: "Stop",
  restart: "Restart",
  recover: "Recover",
  move: "Move",
  migrate: "Migrate",
  reload: "Reload",
  promote: "Promote",
  demote: "Demote",
  "re-promote": "Re-promote",
};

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
  const effect = { kind: operation, nodes: [node.name], interrupts: operation === "fence" };
  if (operation === "shutdown") return { verb: "Shutdown", subject: node.name, detail: "", ...effect };

  const host = operation === "fence" ? cluster.links.get(node)?.host : undefined;
  const action = operation === "unfence" ? "on" : cluster.definitions.properties.fencingAction;
  const subject = host === undefined ? node.name : `${node.name} (resource: ${host.id})`;
  return { verb: `Fence (${action})`, subject, detail: "", ...effect, reason: nodeReason(step.why) };
}

/** The lines for one instance. Its steps are summed up in one word: a stop and a start on another node are a move. */
function instanceActions(instance: Instance, path: Path, placement: Placement, dropped: Dropped): PlannedAction[] {
  const subject = instance.id;
  const stepIfBlocked = (step: RoleStep) => (runs(step, dropped) ? undefined : step);
  const stepOf = (operation: RoleStep["operation"]) => path.steps.find((step) => step.operation === operation);
  const steps = path.steps.filter(({ operation, why }) => operation !== "stop" || !isLeftover(why));
  // A line gives a reason only if it is passed the `step` to explain.
  const action = (kind: ResourceActionKind, detail: string, step?: RoleStep): PlannedAction => {
    // Each copy that stops has a line of its own.
    const covered = kind === "stop" ? steps.filter(({ node }) => node === step?.node) : steps;
    const nodes = [...new Set(covered.map(({ node }) => node.name))];
    const interrupts = covered.some((each) => endsRole(each) && runs(each, dropped));
    const line = { verb: VERBS[kind], subject, detail, kind, nodes, interrupts };
    if (step === undefined) return line;

    const reason = reasonOf(step, placement, dropped.has(step));
    return runs(step, dropped) ? { ...line, reason } : { ...line, reason, blocked: true };
  };

  const [start, promote, demote, reload] = (["start", "promote", "demote", "reload-agent"] as const).map(stepOf);
  const stops = steps.filter(({ operation }) => operation === "stop");
  const stop = stops[0];
  const role = roleOf(instance);
  const placeOf = ({ node }: RoleStep) => (isPromotableRole(role) ? `${role} ${node.name}` : node.name);

  if (start?.migration !== undefined)
    return [
      action("migrate", `${start.migration.source.name} -> ${start.migration.target.name}`, stepIfBlocked(start)),
    ];
  if (stop !== undefined && (start === undefined || !runs(start, dropped)))
    return stops.map((step) => action("stop", placeOf(step), step));
  if (stop !== undefined && start !== undefined) {
    const running = path.steps.filter((step) => runs(step, dropped));
    const detail = changeText(instance, stop, start, pathAlong(instance, running));
    const surplusOn = stops.filter(({ implied }) => implied !== "expected").map(({ node }) => node.name);
    const surplus = start.implied === "expected" ? { surplusOn } : {};
    if (hasFailed(instance, stop)) return [{ ...action("recover", detail), ...surplus }];
    if (stop.node !== start.node) return [{ ...action("move", detail), ...surplus }];
    const restart = { ...action("restart", detail, stop), ...surplus };
    return [role === "Promoted" ? { ...restart, promoted: true } : restart];
  }

  if (promote !== undefined && role === "Promoted")
    return [action(demote === undefined ? "promote" : "re-promote", placeOf(promote), stepIfBlocked(promote))];
  if (promote !== undefined)
    return [action("promote", `${role} -> Promoted ${promote.node.name}`, stepIfBlocked(promote))];
  if (demote !== undefined)
    return [action("demote", `Promoted -> Unpromoted ${demote.node.name}`, stepIfBlocked(demote))];
  if (start !== undefined && start.why.kind !== "pending")
    return [action("start", start.node.name, stepIfBlocked(start))];
  return reload === undefined ? [] : [action("reload", placeOf(reload), stepIfBlocked(reload))];
}

function endsRole({ operation, migration, implied }: RoleStep): boolean {
  return (operation === "stop" || operation === "demote") && migration === undefined && implied !== "expected";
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
