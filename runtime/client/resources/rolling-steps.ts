// The steps of a rolling restart: their order, their edits, and the state that each one needs. No I/O.

import type { Problem } from "../../advice/problem.ts";
import { restated } from "../../advice/table.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { engineOf, promotedReplicas } from "../../model/cib/replicas.ts";
import { moveConstraints } from "../../model/edits/move.ts";
import { type EditPlan, findResource, plan, putConstraint } from "../../model/edits/plan.ts";
import { restartEdits } from "../../model/edits/restart.ts";
import { CARRIER_PREFIX, readCarrier } from "../../model/records/carrier.ts";
import { handoverConstraint } from "../../model/records/handover.ts";
import type { Activity } from "../../model/status/schema.ts";
import { orThrow, refused } from "../../os/errors.ts";
import { attributeEdit } from "../../services/attributes/edits.ts";
import { isRunning, type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import { hasWork } from "../wait/verdict.ts";

/**
 * The lifetime of the constraint that moves the primary away: enough for a switchover and a restart. Afterwards, the
 * primary returns only if the configuration prefers its former node.
 */
const HANDOVER_MS = 10 * 60_000;

/** What a rolling restart works on. */
export interface Subject {
  /** The clone or bundle, or a resource in it. */
  readonly id: string;
  readonly clone: string;
  /** The nodes on which it ran at the beginning. */
  readonly nodes: readonly string[];
}

export interface RollingStep {
  readonly kind: "restart" | "switchover";
  /** Where the instance restarts, or gives up the promoted role. */
  readonly node: string;
  /** For a switchover: the node that would be promoted. */
  readonly target?: string;
}

/** Why the next step cannot begin. */
export interface Obstacle {
  readonly problem: Problem;
  /** Waiting does not help. */
  readonly isFinal: boolean;
}

export const temporary = (problem: Problem): Obstacle => ({ problem, isFinal: false });
export const final = (problem: Problem): Obstacle => ({ problem, isFinal: true });

export function subjectOf(now: Snapshot, name: string): Subject {
  const { element, parents } = orThrow(findResource(now.cib, name));
  const id = element.attributes["id"] ?? name;
  const top = parents[0] ?? element;
  const plain = `"systole resource restart ${id}" restarts it with an interruption.`;
  const engine = engineOf(top);
  if (engine !== undefined && promotedReplicas(engine) > 0) {
    const text = `Not restarted: a rolling restart cannot switch a bundle over. Restart one node at a time: systole resource restart ${top.attributes["id"]} --node NODE`;
    throw refused("no-clone", text);
  }
  if (!["clone", "master", "bundle"].includes(top.name))
    throw refused("no-clone", `Not restarted: a rolling restart needs a clone, and "${id}" is not one. ${plain}`);

  const running = (element.name === "bundle" ? [id] : now.partsOf([id])).flatMap((part) => now.running(part));
  const nodes = [...new Set(running.map(({ node }) => node))].sort();
  if (nodes.length === 0)
    throw refused("stopped", `Not restarted: "${id}" does not run. "systole resource why ${id}" says why.`);
  if (nodes.length === 1)
    throw refused("stopped", `Not restarted: "${id}" runs only on ${nodes[0]}, so no instance can take over. ${plain}`);

  return { id, clone: top.attributes["id"] ?? id, nodes };
}

function activitiesOn(now: Snapshot, resource: string, node: string): Activity[] {
  return now.partsOf([resource]).flatMap((part) => now.activities(part).filter((activity) => now.isOn(activity, node)));
}

function isPromotedOn(now: Snapshot, { clone }: Subject, node: string): boolean {
  return activitiesOn(now, clone, node).some(({ role }) => role === "Promoted");
}

function degradationOn(now: Snapshot, { clone }: Subject, node: string): string | undefined {
  return activitiesOn(now, clone, node).find(({ degraded }) => degraded !== undefined)?.degraded;
}

/**
 * The next step; undefined when all instances are restarted. Degraded replicas go first, so that no healthy replica
 * stops while they are of no use. The primary goes last.
 */
export function nextStep(now: Snapshot, subject: Subject, restarted: readonly string[]): RollingStep | undefined {
  const left = subject.nodes.filter((node) => !restarted.includes(node));
  const replicas = left.filter((node) => !isPromotedOn(now, subject, node));

  const node = replicas.find((replica) => degradationOn(now, subject, replica) !== undefined) ?? replicas[0] ?? left[0];
  return node === undefined ? undefined : stepOn(now, subject, node);
}

/** A primary restarts in place only if all instances are promoted. */
export function stepOn(now: Snapshot, subject: Subject, node: string): RollingStep {
  const isReplica = (name: string): boolean => !isPromotedOn(now, subject, name);
  return { kind: isReplica(node) || !subject.nodes.some(isReplica) ? "restart" : "switchover", node };
}

/** Every instance must run, and those that were restarted must not be degraded. */
export function obstacleOf(now: Snapshot, subject: Subject, restarted: readonly string[]): Obstacle | undefined {
  const { id, clone, nodes } = subject;
  if (now.partsOf([clone]).some((part) => hasWork(now, part)))
    return temporary(restated("still-working", `The cluster is working on "${clone}".`));

  // For a bundle, look at the resource inside: a container alone does not serve.
  const serving = now.primitives.get(id)?.members[0]?.id ?? id;
  const isDown = (node: string): boolean =>
    !activitiesOn(now, serving, node).some(isRunning) || activitiesOn(now, clone, node).some(({ failed }) => failed);
  const down = nodes.find(isDown);
  if (down !== undefined)
    return final(
      restated("resource-stopped", `"${id}" does not run on ${down}. "systole resource why ${id}" says why.`),
    );

  const unobserved = nodes.find((node) => activitiesOn(now, serving, node).some(({ unknown }) => unknown));
  if (unobserved !== undefined)
    return temporary(restated("remote-unobserved", `The state of "${id}" on ${unobserved} is unknown.`));

  // Start with the last restarted instance: a primary is degraded because of its replicas, whose reasons say more.
  for (const node of restarted.toReversed()) {
    const reason = degradationOn(now, subject, node);
    if (reason !== undefined)
      return temporary(restated("resource-degraded", `"${id}" is degraded on ${node}. ${reason}`.trim()));
  }
  return undefined;
}

export interface PreparedStep {
  readonly step: RollingStep;
  readonly edit: EditPlan;
  /** With the edits, before the cluster has acted on them. */
  readonly after: Snapshot;
}

/** @throws SystoleError if the scheduler would not carry the step out, or would stop another instance with it */
export function prepareStep(now: Snapshot, subject: Subject, step: RollingStep): PreparedStep {
  const { id, clone } = subject;
  const { kind, node } = step;
  const edit =
    kind === "restart"
      ? orThrow(restartEdits(now.cib, id, new Date().toISOString(), node))
      : switchoverEdits(now, clone, node);
  const edited = applyEdits(now.cib, edit.edits);
  if (!edited.ok) throw refused(edited.code, edited.reason);

  const after = snapshotOf(edited.cib);
  const actions = after.partsOf([clone]).flatMap((part) => after.planned(part).actions);
  const nodesOf = (operation: string) =>
    actions.flatMap((action) => (action.operation === operation && action.node) || []);

  const bystander = [...nodesOf("stop"), ...nodesOf("demote")].find((other) => !now.isOn({ node: other }, node));
  if (bystander !== undefined) {
    const text = `"${id}" cannot restart on ${node} alone: the configuration would interrupt it on ${bystander} too. "systole resource restart ${id} --node ${node} --plan" shows why.`;
    throw refused("needed", text);
  }
  if (kind === "restart") return { step, edit, after };

  const target = nodesOf("promote").find((other) => other !== node);
  if (target === undefined) {
    const reason = linkObstacle(after, clone, node) ?? whyNoSuccessor(now, subject, node);
    throw refused("not-promotable", `"${id}" cannot switch over from ${node}: ${reason}`);
  }
  return { step: { ...step, target }, edit, after };
}

/**
 * Explains a switchover without a successor if the cause is the network link of a virtual IP. It plans again without a
 * node's carrier attributes, and blames the link if that node would then be promoted.
 */
function linkObstacle({ cib, status }: Snapshot, clone: string, primary: string): string | undefined {
  for (const { id, name: node, attributes } of status.nodes) {
    const links = Object.keys(attributes).filter((name) => name.startsWith(CARRIER_PREFIX));
    if (node === primary || links.length === 0) continue;

    const removals = links.flatMap((name) => attributeEdit(cib, id, name, null) ?? []);
    const edited = applyEdits(cib, removals);
    if (!edited.ok) continue;
    const steady = snapshotOf(edited.cib);
    const actions = steady.partsOf([clone]).flatMap((part) => steady.planned(part).actions);
    if (!actions.some((action) => action.operation === "promote" && action.node === node)) continue;

    return links.some((name) => readCarrier(attributes[name]) === "down")
      ? `the link of a virtual IP has no carrier on ${node}. Check its cable and interface, and try again.`
      : `the link of a virtual IP has recently lost its carrier on ${node}. Try again when it is steady: after 10 s, or up to 5 minutes if it was lost repeatedly.`;
  }
  return undefined;
}

function whyNoSuccessor(now: Snapshot, subject: Subject, primary: string): string {
  const { id, clone, nodes } = subject;
  const degradations = nodes.flatMap((node) => {
    const reason = node === primary ? undefined : degradationOn(now, subject, node);
    return reason === undefined ? [] : `It is degraded on ${node}. ${reason}`.trim();
  });
  if (degradations.length === nodes.length - 1) return `no replica can take over. ${degradations[0]}`;

  if (moveConstraints(now.cib, clone).length > 0)
    return `an earlier move or ban is in force. "systole resource clear ${clone}" ends it.`;
  return `no other instance may be promoted. "systole resource why ${id}" says why.`;
}

function switchoverEdits({ cib, status }: Snapshot, clone: string, node: string): EditPlan {
  const until = new Date(Date.now() + HANDOVER_MS).toISOString().replace(/\.\d+Z$/, "Z");
  const constraint = handoverConstraint(orThrow(findResource(cib, clone)).element, node, status.nodes, until);
  return plan([putConstraint(constraint)], `"${clone}" will switch over from ${node}, for a rolling restart.`);
}
