// The service that a drill moves: a resource with all that moves with it, and the obstacles that keep it from a node.
// No I/O.

import { blocks, problemLine } from "../../advice/problem.ts";
import { knownFaults } from "../../advice/standbys/known-faults.ts";
import { faultProblem } from "../../advice/table.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { partnersOf, prerequisitesOf } from "../../model/dependencies.ts";
import { activeHosts, expiryAt, hostOf, moveConstraint, moveConstraints, soleHost } from "../../model/edits/move.ts";
import { type EditPlan, findResource, plan, putConstraint } from "../../model/edits/plan.ts";
import { patchRecordOf } from "../../model/records/patch-turn.ts";
import { LocalData } from "../../model/records/preflight/local-data.ts";
import { primitivesById } from "../../model/records/preflight.ts";
import { isConnection } from "../../model/status/kinds.ts";
import { moveLeftover } from "../../model/status/left-behind.ts";
import { orThrow, refused } from "../../os/errors.ts";
import { settledCib } from "../change/plan.ts";
import { FailureLog, failureText } from "../wait/failures.ts";
import { type MoveGoal, unmet } from "../wait/goal.ts";
import { type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import { hasWork } from "../wait/verdict.ts";

/** When a move's constraint expires: later than all waits of one step. It matters only if the command is killed. */
const MOVE_LIFETIME_MS = 20 * 60_000;

export interface Service {
  /** The outermost resource that gets the move. */
  readonly id: string;
  /** The outermost resources that change their node, or the node of their promoted role. */
  readonly moving: readonly { readonly resource: string; readonly promoted: boolean }[];
  /** The primitives of the moving resources, and of the clones that they must run with. */
  readonly primitives: readonly string[];
  /** The node on which the service ran when the drill began. */
  readonly home: string;
}

/** The node of a resource's promoted role, or else of the resource. Undefined unless there is exactly one. */
export function nodeOf({ status }: Snapshot, id: string): string | undefined {
  return soleHost(status, id);
}

/**
 * The service around a resource. Its partners are the resources that a mandatory colocation ties to it, in either
 * direction. A partner moves along if it runs, or is promoted, only on the home node. The move goes to a resource that
 * follows no other, so that the rest follow it; a promoted one is preferred.
 */
export function serviceOf(now: Snapshot, name: string): Service {
  const { element, parents, isFenceDevice } = orThrow(findResource(now.cib, name));
  const named = idOf(parents[0] ?? element);
  const status = now.primitives.get(named);
  if (isFenceDevice || (status !== undefined && isConnection(status)))
    throw refused("refused", `"${name}" is a fence device or a connection. Name a service.`);
  if (activeHosts(now.status, named, false).length === 0)
    throw refused("stopped", `"${name}" does not run. "systole resource why ${name}" says why.`);

  // A clone on several nodes cannot move, so start from the resources that move between its instances, such as its
  // virtual IP.
  const isMovable = (id: string) => nodeOf(now, id) !== undefined;
  const starts = isMovable(named) ? [named] : partnersOf(now.cib, named).filter(isMovable);
  const [start = named] = starts;
  const home = nodeOf(now, start);
  if (home === undefined)
    throw refused("refused", `"${name}" runs on several nodes, and no resource moves between its instances.`);

  const movingIds = new Set([start]);
  const tied = new Set([start]);
  for (const id of movingIds) {
    for (const partner of partnersOf(now.cib, id)) {
      if (nodeOf(now, partner) === home) movingIds.add(partner);
      if (activeHosts(now.status, partner, false).includes(home)) tied.add(partner);
    }
  }
  if (!starts.every((id) => movingIds.has(id)))
    throw refused("refused", `Several services run with "${name}". Name one of them: ${starts.join(", ")}.`);

  const ids = [...movingIds].sort();
  const isPromoted = (id: string) => activeHosts(now.status, id, true).length > 0;
  const leaders = ids.filter((id) => !ids.some((other) => other !== id && follows(now, id, other)));
  return {
    id: leaders.find(isPromoted) ?? leaders[0] ?? start,
    moving: ids.map((resource) => ({ resource, promoted: isPromoted(resource) })),
    primitives: now.partsOf([...tied].sort()).flatMap((id) => primitivesOfPart(now, id)),
    home,
  };
}

/** The configured primitives of one part of a service. A bundle yields its containers and addresses. */
function primitivesOfPart(now: Snapshot, part: string): string[] {
  const configured = primitivesById(configurationAt(now.cib, now.moment));
  return configured.has(part) ? [part] : [...configured.keys()].filter((id) => now.primitiveOf(id) === part);
}

/** Whether colocation makes the resource `id` run where `other` does. */
function follows(now: Snapshot, id: string, other: string): boolean {
  const anchors = now.partsOf([id]).flatMap((part) => [...prerequisitesOf(now.cib, part, "anchors")]);
  return now.partsOf([other]).some((part) => anchors.includes(part));
}

export function goalOn(service: Service, node: string, resource = service.id): MoveGoal {
  const promoted = service.moving.some((part) => part.resource === resource && part.promoted);
  return { kind: "moved", resource, node, promoted, place: promoted ? "promoted" : "runs" };
}

export function moveTo(service: Service, node: string): EditPlan {
  const options = { promoted: goalOn(service, node).promoted, until: expiryAt(Date.now() + MOVE_LIFETIME_MS) };
  return plan(
    [putConstraint(moveConstraint(service.id, node, "INFINITY", options))],
    `A drill moves "${service.id}" to ${node}.`,
  );
}

/** Why the whole service is not on the node; undefined if it is. */
export function absenceFrom(now: Snapshot, service: Service, node: string): string | undefined {
  const lacking = service.moving.find(
    ({ resource, promoted }) => promoted && activeHosts(now.status, resource, true).length === 0,
  );
  if (lacking !== undefined) return `No instance of "${lacking.resource}" gets promoted. "systole status" says why.`;

  return service.moving.flatMap(({ resource }) => unmet(goalOn(service, node, resource), now))[0]?.text;
}

/**
 * Why the scheduler would not carry the move out. Two transitions are simulated, because what follows a promoted role
 * may move only in the second.
 */
export function placementObstacle(now: Snapshot, service: Service, node: string): string | undefined {
  const edited = applyEdits(now.cib, moveTo(service, node).edits);
  return edited.ok ? absenceFrom(snapshotOf(settledCib(settledCib(edited.cib))), service, node) : edited.reason;
}

export function knownFault({ cib, moment }: Snapshot, { primitives, home }: Service, node: string): string | undefined {
  const data = new LocalData(cib, moment);
  const faults = primitives.flatMap((id) => knownFaults(cib, moment, id, node));
  const fault = faults.map(faultProblem).find(blocks("drill"));

  // Even a doubt about local data is an obstacle, because clients would write to the wrong copy during the drill.
  return fault ? problemLine(fault) : primitives.flatMap((id) => data.risk(id, home, node) ?? [])[0]?.text;
}

/** The operations of the service that have failed since `before`, and the fences, which delete such history. */
export function failuresSince(before: Snapshot, now: Snapshot, { primitives }: Service) {
  const operations = new FailureLog(before, before).observe(now, ({ part }) => primitives.includes(part));
  const fences = now.fencesSince(before);
  return [
    ...operations.map((failure) => ({
      node: hostOf(now.status, failure.node) ?? failure.node,
      cause: failureText(failure),
    })),
    ...fences.map(({ target, cause }) => ({ node: target, cause: `It was fenced${cause ? `: ${cause.text}` : "."}` })),
  ];
}

/** Why the service is not at rest, with healthy instances on these nodes. */
export function unrest(now: Snapshot, { primitives }: Service, nodes: readonly string[]): string | undefined {
  for (const id of primitives) {
    if (hasWork(now, id)) return `The cluster is working on "${id}".`;

    // Look only at replicas: a primary is degraded because of its replicas, and their own reasons say more.
    for (const { node, role, degraded } of now.activities(id))
      if (degraded !== undefined && role === "Unpromoted" && nodes.includes(node))
        return `"${id}" is degraded on ${node}. ${degraded}`;
  }
  return undefined;
}

/** Why the drill must not take the service to this standby now. */
export function standbyObstacle(now: Snapshot, service: Service, node: string): string | undefined {
  return (
    unrest(now, service, [node, service.home]) ??
    knownFault(now, service, node) ??
    placementObstacle(now, service, node)
  );
}

/** @throws SystoleError if the cluster is patching a node, or has an unclean node */
export function requireCalm({ cib, status }: Snapshot): void {
  const turn = patchRecordOf(cib)?.turn;
  if (turn !== undefined) throw refused("held", `${turn.node} is being patched. Run the drill after its turn.`);

  const unclean = status.nodes.find(({ state }) => state === "unclean");
  if (unclean !== undefined) throw refused("held", `${unclean.name} is unclean. Run the drill after its recovery.`);
}

/** @throws SystoleError if a move is in force: the drill would overwrite it, and could not restore it after a crash */
export function requireUnmoved({ cib, status }: Snapshot, { moving }: Service): void {
  const [move] = moving
    .flatMap(({ resource }) => moveConstraints(cib, resource))
    .filter((constraint) => !idOf(constraint).startsWith("cli-ban-"))
    .flatMap((constraint) => moveLeftover(constraint, status.epochMs));
  if (move === undefined) return;

  const text = `${move.text}. That may be another drill's. If it is no longer needed: systole constraint remove ${move.element}`;
  throw refused("held", text);
}
