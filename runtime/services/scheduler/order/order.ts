// The ordering stage: derives what each step and chore waits for. The rules are listed in rules.ts.

import { flatMap, groupBy, NONE } from "../../../kernel/objects.ts";
import type { Chore } from "../chores/chore.ts";
import type { Cluster } from "../compile/cluster.ts";
import { machineGuests } from "../compile/guests.ts";
import { needsMember, sharedFactOn } from "../observe/queries.ts";
import type { Node } from "../observe/state.ts";
import type { RoleStep, Steps } from "../steps/step.ts";
import { unprobedOn } from "../steps/unprobed.ts";
import { Agenda } from "./agenda.ts";
import { withoutIdleBarriers } from "./barriers.ts";
import { orderConnections } from "./connections.ts";
import type { Context } from "./context.ts";
import { withoutCycles } from "./cycles.ts";
import { Draft } from "./draft.ts";
import { orderFencing, orderUnfencing } from "./fencing.ts";
import { orderLifecycles } from "./lifecycle.ts";
import { orderOrphans } from "./orphans.ts";
import { Phases } from "./phases.ts";
import type { Plan, Task } from "./plan.ts";
import { orderPrecedences, type Precedence, precedencesOf } from "./precedences.ts";
import { orderProbes } from "./probes.ts";
import { type OrderScope, Scopes } from "./scopes.ts";

/**
 * The order around guests whose contents are unknown. Any resource may be active in a guest that has not been probed.
 */
function orderUnprobedGuests({ agenda, draft }: Context): void {
  const guests = machineGuests(agenda.cluster);
  if (guests.length === 0) return;

  const machines = new Set(guests.map(({ machine }) => machine));
  const starts = agenda.roleSteps.filter(
    ({ operation, instance }) => operation === "start" && !needsMember(instance) && !machines.has(instance),
  );

  // A machine that seems stopped may be found running, with resources in its guest. So starts wait for its probes.
  const probes = guests.flatMap(({ machine }) =>
    machine.active.length > 0 ? NONE : agenda.choresOf(machine, "probe"),
  );
  draft.link(draft.join("guests_probed", probes), starts, "unprobed-guest");

  // A guest that stops will not be probed, so only its stop settles the question.
  const stopping = guests.filter(({ machine }) => agenda.stepsOf(machine, "stop").length > 0);
  const stops = stopping.flatMap(({ machine }) => agenda.stepsOf(machine, "stop"));

  // A resource that was never probed in a stopping guest may be running there, so its start waits for that stop. Other
  // starts do not wait, because the stop may be held up.
  const unnoticed = new Set(
    stopping.flatMap(({ node }) => unprobedOn(agenda.cluster, node).filter((copy) => !sharedFactOn(copy, node))),
  );
  const startsOfUnprobed = starts.filter(({ instance }) => unnoticed.has(instance));
  draft.link(draft.join("guests_stopped", stops), startsOfUnprobed, "unprobed-guest");
}

/**
 * A migration stands for both a stop and a start, so it waits for what either would wait for by a precedence. For each
 * precedence "first, then the start or stop of later" in which `later` migrates, makes its migrate_to wait. For an
 * anti-colocation (`sameNode`), it waits only for the steps of `first` on the migration's target. Otherwise it waits
 * for the whole phase of `first`, except where `first` is a primitive that migrates along with it.
 */
function orderMigrations(context: Context, precedences: readonly Precedence[]): void {
  const { agenda, draft, phases } = context;
  if (!agenda.roleSteps.some((step) => step.migration !== undefined)) return;

  const stepsIn = (scope: OrderScope, operation: RoleStep["operation"]) =>
    flatMap(scope.instances, (instance) => agenda.stepsOf(instance, operation));

  for (const { first, firstVerb, later, laterVerb, ordering, sameNode } of precedences) {
    if (laterVerb !== "start" && laterVerb !== "stop") continue;
    const departures = stepsIn(later, "migrate_to");
    if (departures.length === 0) continue;

    if (sameNode === true) {
      for (const departure of departures) {
        const onTarget = stepsIn(first, firstVerb).filter((step) => step.node === departure.migration?.target);
        // Only a rival that migrates too may still be there: neither could leave first if the two swap their nodes.
        const rivalMigrates = onTarget.some((step) => step.migration !== undefined);
        draft.link(onTarget, [departure], rivalMigrates ? "before-arrival" : "anti-colocation");
      }
      continue;
    }

    // Primitives that migrate together go in their start order, and only then are stopped on their sources.
    const rule = later.kind === "instance" ? "before-migration" : "before-arrival";
    const arrivals = stepsIn(first, "migrate_from");
    if (firstVerb === "start") draft.link(arrivals, departures, rule, ordering);

    // A migration normally waits until `first` has finished. If `first` is a primitive that migrates too, that is kept
    // only for the order "stop first, then start later". For the other three pairs of verbs, both migrate together.
    const together =
      first.kind === "instance" && arrivals.length > 0 && (firstVerb === "start" || laterVerb === "stop");
    if (!together) draft.link(phases.of(first, firstVerb).exit, departures, rule, ordering);
  }
}

function stopsByNode(agenda: Agenda): ReadonlyMap<Node, readonly RoleStep[]> {
  const stops = agenda.roleSteps.filter(({ operation }) => operation === "stop");
  return groupBy(stops, ({ node }) => node);
}

function orderShutdowns({ agenda, draft }: Context): void {
  const shutdowns = agenda.nodeStepsOf("shutdown");
  if (shutdowns.length === 0) return;

  const stops = stopsByNode(agenda);
  for (const shutdown of shutdowns) draft.link(stops.get(shutdown.node) ?? NONE, [shutdown], "shutdown");

  const others = [...shutdowns, ...agenda.nodeStepsOf("fence")].filter(({ node }) => !node.isCoordinator);
  const coordinator = shutdowns.filter(({ node }) => node.isCoordinator);
  draft.link(others, coordinator, "coordinator-last");
}

/** Where utilization counts, a start or migration waits for the stops on its target node, which free the capacity. */
function orderCapacity({ agenda, draft }: Context): void {
  if (agenda.cluster.definitions.properties.placement === "default") return;

  // Migrations that swap nodes wait in a cycle. They have a barrier of their own, so that only it gives way.
  const freed = new Map<Node, readonly Task[]>();
  for (const [node, stops] of stopsByNode(agenda)) {
    const kinds = groupBy(stops, ({ migration }) => (migration === undefined ? "freed" : "vacated"));
    const barriers = flatMap([...kinds], ([kind, steps]) => draft.join(`${node.name}_${kind}`, steps));
    freed.set(node, barriers);
  }

  for (const step of agenda.roleSteps) {
    if (step.operation !== "start" && step.operation !== "migrate_to") continue;
    draft.link(freed.get(step.migration?.target ?? step.node) ?? NONE, [step], "capacity");
  }
}

export function order(cluster: Cluster, steps: Steps, chores: readonly Chore[]): Plan {
  const agenda = new Agenda(cluster, steps, chores);
  const nodeSteps: readonly Task[] = agenda.nodeSteps;
  const draft = new Draft(nodeSteps.concat(agenda.roleSteps, chores));
  if (draft.tasks.length <= 1) return { tasks: draft.tasks, inputs: draft.inputs, cyclic: [] };

  const scopes = new Scopes(cluster);
  const context: Context = { agenda, draft, scopes, phases: new Phases(draft, agenda, scopes) };
  const precedences = precedencesOf(context);

  orderLifecycles(context);
  orderPrecedences(context, precedences);
  orderMigrations(context, precedences);
  orderConnections(context);
  orderUnprobedGuests(context);
  orderFencing(context);
  orderUnfencing(context);
  orderShutdowns(context);
  orderCapacity(context);
  orderOrphans(context);
  // Last, since it asks which probes the other rules have delayed.
  orderProbes(context, precedences);

  return withoutIdleBarriers(withoutCycles(draft.tasks, draft.inputs));
}
