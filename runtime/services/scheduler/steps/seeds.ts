// The seeds: the claims (such as "web must stop", see step.ts) that follow directly from the observed state and the
// placement. The rules derive all other claims from them.

import { flatMap, NONE } from "../../../kernel/objects.ts";
import { mayRunServices } from "../../../model/records/remote-access.ts";
import { copiesOf, hostsOf, instancesIn, isUnknown } from "../observe/queries.ts";
import type { Fact, Failure } from "../observe/state.ts";
import { mayReplace, successorsOf } from "../observe/successors.ts";
import { ranked } from "../place/lists.ts";
import { isPromoted } from "../place/rows.ts";
import { unreachable } from "./fencing.ts";
import { type Goal, isActive, isHeld, isStuck, survives } from "./goal.ts";
import { outlivesFences, type Situation } from "./situation.ts";
import type { Claim, Ground, Premise } from "./step.ts";
import { restartsFor } from "./unfencing.ts";
import { possiblyOn, unprobedOn } from "./unprobed.ts";

type Note = (claim: Claim, premise: Premise) => void;

/** A claim keeps its first premise, so the sources are listed by how well they explain a step. */
const SOURCES = [failures, lostNodes, multipleActive, strandedMigrations, holds, placement, changes, frozen, quorum];

export function seedsOf(situation: Situation): Ground[] {
  const { cluster, goals } = situation;
  const findings = failedHosts(situation);
  for (const instance of cluster.instances) {
    const note: Note = (claim, premise) => findings.push({ instance, claim, premise });
    const goal = goals(instance);
    for (const source of SOURCES) source(goal, note, situation);
  }
  return findings.concat(
    heldSurplus(situation),
    stuckOrphans(situation),
    awaitedProbes(situation),
    awaitedKeys(situation),
    unknownRoles(situation),
    unknownStates(situation),
  );
}

function failures({ instance, node }: Goal, note: Note): void {
  const keepsExpected = instance.multiplyActive && instance.primitive.settings.multipleActive === "stop_unexpected";
  for (const fact of instance.active) {
    if (fact.failed === undefined || (keepsExpected && fact.node !== node)) continue;

    const isDemoteEnough = fact.failed.recovery === "demote";
    note(isDemoteEnough ? "demote" : "stop", { kind: "failure", instance, fact });
  }
}

/**
 * A copy on a node that is to be fenced has to stop. One that neither an executor nor a fence can reach cannot stop.
 */
function lostNodes({ copies }: Goal, note: Note, { cluster, fences }: Situation): void {
  for (const { node, role } of copies) {
    const fence = fences.get(node);
    if (fence !== undefined) note("stop", fence.why);

    // Without fencing, a connection can remain in the history of a node that is away.
    const relay = fence === undefined ? cluster.links.get(node)?.connection.active[0]?.node : undefined;
    const obstacle = unreachable(relay?.presence === "offline" && !fences.has(relay) ? relay : node, fences);
    if (obstacle === undefined) continue;

    note("no stop", obstacle);
    if (role === "Promoted") note("no demote", obstacle);
  }
}

function multipleActive({ instance, copies, migration }: Goal, note: Note): void {
  if (migration !== undefined) return;

  const unfinished = instance.migrations.find(({ kind }) => kind === "half-done");
  if (unfinished !== undefined) note("stop", { kind: "unfinished-migration", instance, migration: unfinished });
  else if (copies.length > 1) note("stop", { kind: "multiple-active", instance });
}

/** What may have arrived on a node in maintenance cannot be stopped there. */
function strandedMigrations({ instance }: Goal, note: Note): void {
  for (const migration of instance.migrations)
    if (migration.kind === "target-not-stopped" && migration.target.maintenance)
      note("no new start", { kind: "unfinished-migration", instance, migration });
}

/** The claims of held steps. They precede those of the placement, because the obstacle explains more. */
function holds(goal: Goal, note: Note): void {
  const { held, node, role } = goal;
  for (const { operation, blocked } of held) {
    if (operation === "stop" && !survives(goal, "stop")) note("stop", blocked);
    if (operation === "stop" || operation === "demote") note(`no ${operation}`, blocked);
    else if (operation === "start" && node === undefined)
      for (const claim of ["no start", "stop"] as const) note(claim, blocked);
    else if (operation === "promote" && role !== "Promoted") note("no promote", blocked);
    else if (blocked.kind === "cycle") note(operation === "promote" ? "no new promote" : "no new start", blocked);
  }
}

function placement(goal: Goal, note: Note): void {
  const { instance, node, role, promoted, migration } = goal;
  const premise: Premise = { kind: "placement", instance };

  if (node === undefined) note("no start", premise);
  if (!isActive(goal)) note("start", premise);
  else if (migration === undefined && goal.copies.some((fact) => fact.node !== node)) note("stop", premise);

  if (role !== "Promoted") note("no promote", premise);
  if (promoted !== (role === "Promoted")) note(promoted ? "demote" : "promote", premise);
  // What is not promotable has no role to be demoted to.
  if (promoted && instance.service.pool?.promotable !== true) note("stop", premise);
}

function changes(goal: Goal, note: Note, { unfencings }: Situation): void {
  const { instance, node, migration } = goal;
  if (migration !== undefined) return;

  for (const fact of instance.active) {
    // An agent cannot reload what has not finished starting.
    const restarts = fact.changed === "restart" || (fact.changed === "reload" && fact.pending === "start");
    if (restarts && !isHeld(goal, "start")) note("stop", { kind: "changed", instance, fact });
  }

  const unfencing = node === undefined ? undefined : unfencings.get(node);
  if (unfencing !== undefined && restartsFor(unfencing, instance)) note("stop", unfencing.why);
}

/**
 * The claims of an instance that the cluster must not touch. If it stays active, its dependents may rely on it, unless
 * it is stuck: frozen by a failure, a second copy or a lost ticket.
 */
function frozen(goal: Goal, note: Note, situation: Situation): void {
  const { instance } = goal;
  if (instance.frozen === undefined) return;

  const premise: Premise = { kind: "frozen", instance };
  const remains = outlivesFences(situation, instance);
  if (remains) note("frozen", premise);
  if (!remains || isStuck(instance)) note("no start", premise);
  if (remains && isStuck(instance)) note("no stop", premise);
  note(goal.promoted ? "no new promote" : "no promote", premise);
}

/**
 * The claims in a partition without quorum. In a standstill, nothing is newly started or promoted. Unless
 * no-quorum-policy is ignore or the resource requires nothing, an unpromoted instance is not promoted. An instance may
 * then run only if it is active already and the policy keeps it: freeze, or demote for a promotable clone.
 */
function quorum(goal: Goal, note: Note, { cluster }: Situation): void {
  const policy = cluster.definitions.properties.noQuorumPolicy;
  const { instance } = goal;
  if (cluster.quorate || instance.frozen !== undefined) return;

  const premise: Premise = { kind: "no-quorum" };
  if (cluster.standstill) {
    note("no new start", premise);
    note("no new promote", premise);
  }
  if (policy === "ignore" || instance.primitive.settings.requires === "nothing") return;

  if (!goal.promoted) note("no promote", premise);

  const mayStay = policy === "freeze" || (policy === "demote" && instance.service.pool?.promotable === true);
  const isInPartition = instance.active.some(({ node }) => node.kind === "member" || node.presence === "online");
  if (!mayStay || !isInPartition) note("no start", premise);
}

/** A guest node is fenced by stopping its host, and on-fail=restart-container asks for the same. */
function failedHosts({ cluster, fences }: Situation): Ground[] {
  const findings: Ground[] = [];
  for (const [node, { why, blocked }] of fences) {
    const host = cluster.links.get(node)?.host;
    const isHealthy = host?.active.every((fact) => fact.failed === undefined && !fences.has(fact.node));
    if (host !== undefined && isHealthy && blocked === undefined)
      findings.push({ instance: host, claim: "stop", premise: why });
  }
  for (const [instance, host] of hostsOf(cluster)) {
    const fact = instance.facts.find(({ failed }) => failed?.recovery === "restart-host");
    if (fact && instance.frozen === undefined)
      findings.push({ instance: host, claim: "stop", premise: { kind: "failure", instance, fact } });
  }
  return findings;
}

/** A copy beyond clone-max that must not be stopped leaves no room for a new one. */
function heldSurplus({ cluster, goals }: Situation): Ground[] {
  const held = cluster.instances.filter((instance) => instance.row.surplus && goals(instance).node !== undefined);

  return flatMap(held, (surplus) => {
    const placed = copiesOf(surplus).filter((copy) => goals(copy).node !== undefined);
    const newcomers = placed.filter((copy) => goals(copy).node !== copy.active[0]?.node);
    const excess = placed.length - (surplus.service.pool?.size ?? 0);
    const premise: Premise = goals(surplus).held[0]?.blocked ?? { kind: "frozen", instance: surplus };
    const waiting = ranked(newcomers, ({ active }) => [-active.length]).slice(0, Math.max(0, excess));
    return waiting.map((instance): Ground => ({ instance, claim: "no new start", premise }));
  });
}

/**
 * An orphan that cannot be stopped keeps running. Its likely successors do not start, as they would be second copies.
 */
function stuckOrphans({ cluster, fences }: Situation): Ground[] {
  const isOutOfReach = ({ node }: Fact) => node.presence === "offline" && !fences.has(node);
  const stuck = cluster.instances.filter(
    ({ service, frozen, active }) =>
      service.orphan && active.length > 0 && (frozen !== undefined || active.some(isOutOfReach)),
  );

  return flatMap(stuck, (orphan) => {
    const premise: Premise = { kind: "stuck-orphan", instance: orphan };

    return flatMap(successorsOf(cluster, orphan), (instance): Ground[] => {
      if (mayReplace(instance)) return [{ instance, claim: "no start", premise }];
      // Probes may have found its other copies under the new id.
      return isPromoted(orphan) ? [{ instance, claim: "no promote", premise }] : [];
    });
  });
}

/**
 * Nothing is newly promoted while a copy may be the primary: no probe could read it, it waits for a fence, or its
 * demotion, stop or probe has failed and no stop follows. In the history, a failed stop overwrites the role, and after a
 * crash of the node's process a failed probe is all that is left of that stop.
 */
function unknownRoles({ cluster, goals }: Situation): Ground[] {
  return flatMap(cluster.instances, (holder) => {
    if (!holder.service.pool?.promotable) return NONE;

    const isLeftAlone = holder.frozen !== undefined || isHeld(goals(holder), "stop");
    const keepsClaim = ({ role, failed }: Fact) =>
      isLeftAlone && role !== "Promoted" && failed !== undefined && hidesRole(failed.failure);
    const fact = holder.facts.find((one) => one.spared === "probe" || one.fence === "waits" || keepsClaim(one));
    if (fact === undefined) return NONE;

    const premise: Premise = { kind: "failure", instance: holder, fact };
    return instancesIn(holder.service).map((instance): Ground => ({ instance, claim: "no new promote", premise }));
  });
}

function hidesRole({ operation, intervalMs }: Failure): boolean {
  return operation === "demote" || operation === "stop" || (operation === "monitor" && intervalMs === 0);
}

/** No copy is newly started or promoted while a probe cannot tell, since the resource may run there in any role. */
function unknownStates({ cluster }: Situation): Ground[] {
  return flatMap(cluster.instances, (holder) => {
    const fact = holder.facts.find(isUnknown);
    if (fact === undefined) return NONE;

    const premise: Premise = { kind: "unknown-state", instance: holder, node: fact.node };
    const claims = ["no new start", "no new promote"] as const;
    return flatMap(copiesOf(holder), (instance) => claims.map((claim): Ground => ({ instance, claim, premise })));
  });
}

/** With fencing, a node that is joining holds back whatever might already run on it. */
function awaitedProbes({ cluster, goals, fences }: Situation): Ground[] {
  if (!cluster.definitions.properties.fencingEnabled) return [];

  const joining = cluster.nodes.filter((node) => node.presence === "pending" && !fences.has(node));
  return joining.flatMap((node) =>
    unprobedOn(cluster, node)
      .filter((instance) => !isActive(goals(instance)))
      .map((instance): Ground => ({ instance, claim: "no start", premise: { kind: "unprobed", instance, node } })),
  );
}

/** A node whose key is missing is not fenced, so it holds back whatever might run on it. */
function awaitedKeys({ cluster, goals }: Situation): Ground[] {
  return flatMap([...cluster.links], ([node, { lacksKey, host }]) => {
    if (
      !lacksKey ||
      host?.active.length === 0 ||
      !mayRunServices(cluster.definitions.configuration, node.name, node.state)
    )
      return NONE;

    return (possiblyOn(cluster, [node]).get(node) ?? NONE).map((instance): Ground => {
      const claim = isActive(goals(instance)) ? "no new promote" : "no start";
      return { instance, claim, premise: { kind: "keyless", node } };
    });
  });
}
