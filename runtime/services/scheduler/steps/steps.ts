// Derives the steps of a plan from the observed facts and the placement.
//
// Fences are decided first. seeds.ts then states what each instance needs and cannot do by itself, rules.ts carries
// these claims along the dependencies, and path.ts reads the steps from the result.
//
// A claim is a statement such as "web must stop" or "db cannot start" (step.ts).

import { append, flat } from "../../../kernel/objects.ts";
import type { Cluster, Verb } from "../compile/cluster.ts";
import { isHalted } from "../observe/queries.ts";
import type { Distrust, Instance, Node } from "../observe/state.ts";
import { take } from "../place/nodes.ts";
import type { Holds, Placement } from "../place/placement.ts";
import { isContent } from "../place/rows.ts";
import { dependenciesOf } from "./dependencies.ts";
import type { Dependency } from "./dependency.ts";
import { type Fences, fencesOf } from "./fencing.ts";
import { type Goal, type Goals, goalsOf, isActive, isStuck } from "./goal.ts";
import { infer } from "./inference.ts";
import { pathAlong, pathOf } from "./path.ts";
import { seedsOf } from "./seeds.ts";
import type { Situation } from "./situation.ts";
import type { BlockedStep, Claim, Ground, NodeStep, Path, Premise, Steps } from "./step.ts";
import { unfencingsOf } from "./unfencing.ts";

export function deriveSteps(cluster: Cluster, placement: Placement, holds: Holds<BlockedStep> = new Map()): Steps {
  const goals = goalsOf(cluster, placement, holds);
  const fences = fencesOf(cluster, goals);

  if (isHalted(cluster)) {
    const paths = cluster.instances.map((instance) => pathAlong(instance, []));
    return { paths, nodeSteps: [...fences.values(), ...shutdowns(cluster, paths, fences)] };
  }

  return stepsWith({ cluster, goals, fences }, placement, cluster.distrusted);
}

/**
 * Derives the steps under the known fences. If they strand a guest, it is fenced too, and the steps are derived again.
 * Each further round fences another guest, so the recursion ends.
 */
function stepsWith(known: Omit<Situation, "unfencings">, placement: Placement, before: Cluster["distrusted"]): Steps {
  const { cluster, goals, fences } = known;
  const unfencings = unfencingsOf(cluster, goals, fences);
  const paths = pathsIn({ cluster, goals, fences, unfencings }, placement);

  const stranded = strandedGuests(known, paths);
  if (stranded.length === 0)
    return { paths, nodeSteps: [...unfencings.values(), ...fences.values(), ...shutdowns(cluster, paths, fences)] };

  const distrusted = new Map([...before, ...stranded]);
  return stepsWith({ cluster, goals, fences: fencesOf({ ...cluster, distrusted }, goals) }, placement, distrusted);
}

/**
 * The guests without an owner whose resources no connection will reach: the connection gets no member, or would have to
 * wait for the restart of the guest's host.
 */
function strandedGuests({ cluster, goals, fences }: Omit<Situation, "unfencings">, paths: readonly Path[]) {
  return [...cluster.links].flatMap(([node, { isOwnerless, connection, host }]): [Node, Distrust][] => {
    if (isOwnerless !== true || host === undefined || host.heldFor !== undefined || fences.has(node)) return [];

    const stops = paths[host.index]?.steps.some(({ operation, blocked }) => operation === "stop" && !blocked) === true;
    const isStranded = stops || goals(connection).node === undefined;
    return isStranded ? [[node, { kind: "connection-lost", instance: connection }]] : [];
  });
}

/** The claims by which an instance holds up what it depends on. Most plans have none. */
const STAYING: readonly Claim[] = ["no stop", "no demote", "frozen"];

/**
 * The starts that do not fit beside what stays on their node. Those that were placed first have precedence. Placement
 * counts on the capacity of the instances that it moves away. If one of those cannot stop, the instances that were to
 * take its room have to wait.
 */
function overbookings({ definitions }: Cluster, { sequence }: Placement, paths: readonly Path[]): Ground[] {
  if (definitions.properties.placement === "default") return [];

  const residents = new Map<Node, Instance[]>();
  const newcomers = new Map<Node, Instance[]>();
  for (const instance of sequence) {
    const node = paths[instance.index]?.node;
    if (node === undefined || isContent(instance)) continue;
    append(instance.active.some((fact) => fact.node === node) ? residents : newcomers, node, instance);
  }

  const findings: Ground[] = [];
  for (const [node, arriving] of newcomers) {
    const free = new Map(node.capacity);
    for (const resident of residents.get(node) ?? []) take(free, resident);

    for (const instance of arriving) {
      const fits = [...instance.primitive.utilization].every(
        ([name, amount]) => amount <= Math.max(0, free.get(name) ?? 0),
      );
      if (fits) take(free, instance);
      else findings.push({ instance, claim: "no new start", premise: { kind: "full", node } });
    }
  }
  return findings;
}

/** The dependencies whose dependents stop before `first` does. */
const NESTING: readonly Dependency["kind"][] = ["sequence", "hosted", "reached", "addressed"];

/**
 * A lost quorum or ticket makes a stop or demotion imperative: it waits for no dependent that cannot stop. This extends
 * that to all the steps that it waits for. So a stack goes down in order as far as it can, and no storage is taken from
 * a database that could have stopped.
 */
function withRetreat({ cluster, goals }: Situation, dependencies: readonly Dependency[]): Goals {
  const retreating = cluster.instances.map(goals).filter((goal) => goal.imperative.length > 0 && isActive(goal));
  if (retreating.length === 0) return goals;

  // For each instance: which of its steps waits for which step of the resources on top of it, its `users`.
  const waits = new Map<Instance, { step: Verb; users: readonly Instance[]; userStep: Verb }[]>();
  for (const { kind, first, firstVerb, dependents, thenVerb } of dependencies) {
    if (NESTING.includes(kind))
      for (const base of flat(first)) append(waits, base, { step: "stop", users: dependents, userStep: "stop" });
    else if (firstVerb === "stop" || firstVerb === "demote")
      for (const base of dependents) append(waits, base, { step: thenVerb, users: flat(first), userStep: firstVerb });
  }

  // The iteration reaches the goals that it adds.
  const extended = new Map<Instance, Goal>();
  const goalOf = (instance: Instance) => extended.get(instance) ?? goals(instance);
  for (const { instance, imperative, promoted } of retreating) {
    for (const { step, users, userStep } of waits.get(instance) ?? []) {
      if (!imperative.includes(step) || (step === "demote" && !promoted)) continue;

      for (const user of users.map(goalOf).filter((goal) => !goal.imperative.includes(userStep))) {
        const goal: Goal = { ...user, imperative: ["demote", userStep] };
        extended.set(user.instance, goal);
        if (user.instance.frozen === undefined) retreating.push(goal);
      }
    }
  }
  return goalOf;
}

/**
 * The path of each instance. It first tries without the dependencies that matter only if an instance cannot go down,
 * and starts over with them if the rules find such an instance.
 */
function pathsIn(situation: Situation, placement: Placement, isKnownToStay = false): Path[] {
  const { cluster, fences } = situation;
  let seeds = seedsOf(situation);
  const mayStay = isKnownToStay || seeds.some(({ claim }) => STAYING.includes(claim));
  const dependencies = dependenciesOf(situation, mayStay);
  const goals = mayStay ? withRetreat(situation, dependencies) : situation.goals;

  // Each further round blocks another start, so the loop ends.
  for (;;) {
    const claims = infer(seeds, dependencies, goals);
    const isClaimed = (claim: Claim) => cluster.instances.some((instance) => claims(instance, claim));
    if (!mayStay && STAYING.some(isClaimed)) return pathsIn(situation, placement, true);

    const paths = cluster.instances.map((instance) => pathOf(goals(instance), claims, fences));

    const added = overbookings(cluster, placement, paths).filter(({ instance, claim }) => !claims(instance, claim));
    if (added.length === 0) return paths;
    seeds = seeds.concat(added);
  }
}

/** A member may leave once everything that the cluster manages there has stopped. */
function shutdowns(cluster: Cluster, paths: readonly Path[], fences: Fences): NodeStep[] {
  const isFenced = (node: Node) => fences.has(node) && fences.get(node)?.blocked?.kind !== "nothing-managed";
  const leaving = cluster.nodes.filter(
    (node) => node.kind === "member" && node.leaving && node.presence === "online" && !isFenced(node),
  );
  if (leaving.length === 0) return [];

  const obstacles = new Map<Node, Premise>();
  for (const instance of cluster.instances) {
    if (isStuck(instance) && !instance.primitive.settings.maintenance)
      for (const { node } of instance.active) obstacles.set(node, { kind: "frozen", instance });

    for (const { operation, node, blocked } of paths[instance.index]?.steps ?? [])
      if (operation === "stop" && blocked !== undefined) obstacles.set(node, blocked);
  }

  return leaving.map((node) => ({
    kind: "node",
    operation: "shutdown",
    node,
    why: { kind: "leaving", node },
    blocked: node.maintenance ? undefined : obstacles.get(node),
  }));
}
