// The order of probes. Their results may overturn the plan, so they come before the steps that they could change.
//
// A precedence says that one scope starts or stops before another (precedences.ts). `draft.link(a, b)` makes b wait for
// a.

import { append, flatMap, memoize, NONE } from "../../../kernel/objects.ts";
import { activates } from "../compile/cluster.ts";
import type { Instance } from "../observe/state.ts";
import type { Agenda, InstanceChore } from "./agenda.ts";
import type { Context } from "./context.ts";
import type { Task } from "./plan.ts";
import type { Precedence } from "./precedences.ts";
import type { OrderScope } from "./scopes.ts";

/** The tasks that complete the probes of a scope. */
type ProbesOf = (scope: OrderScope) => readonly Task[];

export function orderProbes(context: Context, precedences: readonly Precedence[]): void {
  if (!context.agenda.chores.some((chore) => chore.kind === "probe")) return;

  const probesOf = probeIndex(context);
  orderBeforeStarts(context, probesOf);
  orderBeforeStops(context, probesOf, precedences);
  orderBeforeRestarts(context, probesOf, precedences);
}

/**
 * Joins the probes of each scope in one barrier. A probe that itself waits for a step stays outside it, so that its
 * edge can be dropped alone if it closes a cycle.
 */
function probeIndex({ agenda, draft }: Context): ProbesOf {
  const waits = (probe: InstanceChore) => draft.inputs.has(probe);

  return memoize((scope: OrderScope) => {
    const probes = flatMap(scope.instances, (instance) => agenda.choresOf(instance, "probe"));
    const waiting = probes.filter(waits);
    const immediate = waiting.length === 0 ? probes : probes.filter((probe) => !waits(probe));
    return draft.join(`${scope.id}_probed`, immediate).concat(waiting);
  });
}

/** Makes starts, migrations and reloads wait for the probes that could find the resource running already. */
function orderBeforeStarts({ agenda, draft, phases, scopes }: Context, probesOf: ProbesOf): void {
  for (const instance of agenda.changing()) {
    const arrivals = [...agenda.stepsOf(instance, "migrate_to"), ...agenda.stepsOf(instance, "start")];
    const probes = agenda.choresOf(instance, "probe");
    draft.link(probes, agenda.stepsOf(instance, "reload-agent"), "probe");
    draft.link(probes, arrivals, scopes.poolOf(instance) === undefined ? "probe" : "probe-before-start");
  }

  // The probe of one copy may find any other, so a pool starts when all are probed.
  for (const scope of scopes.collections) {
    const pool = scope.kind === "bundle" ? scope.parts.at(-1) : scope;
    if (pool?.kind !== "pool") continue;

    const { entry } = phases.of(pool, "start");
    if (entry.length > 0) draft.link(probesOf(scope), entry, "probe-before-start");
  }

  // A node that may hold one replica must be known to hold no other.
  for (const { kind, parts, instances } of scopes.collections) {
    if (kind !== "bundle" || instances[0]?.service.pool?.perNode !== 1) continue;

    const containers = parts.filter((part) => part.kind === "instance").flatMap((part) => part.instances);
    const probes = containers.flatMap((container) => agenda.choresOf(container, "probe"));
    for (const start of containers.flatMap((container) => agenda.stepsOf(container, "start"))) {
      const there = probes.filter(({ node }) => node === start.node);
      draft.link(there, [start], "probe-before-start");
      draft.link(there, agenda.stepsOf(start.instance, "stop"), "probe-before-restart");
    }
  }
}

/** A probe may find a copy that has to stop. So what waits for the stops of a scope also waits for its probes. */
function orderBeforeStops(context: Context, probesOf: ProbesOf, precedences: readonly Precedence[]): void {
  const { agenda, draft, phases, scopes } = context;

  for (const scope of scopes.collections) {
    const { entry, completion } = phases.of(scope, "stop");
    if (completion.length === 0) continue;

    // Among anonymous copies, a probe may find one that comes last in the order.
    const anyMayBeLast = scope.kind === "pool" && scope.ordered && scope.instances[0]?.service.pool?.unique === false;
    draft.link(probesOf(scope), anyMayBeLast ? entry : completion, "probe-before-stop");
  }

  // The stop of what a probe finds on a remote or guest node would need the connection.
  const fenceOf = agenda.byNode("fence");
  for (const instance of agenda.cluster.links.size === 0 ? NONE : agenda.cluster.instances) {
    for (const { node } of instance.active) {
      const link = fenceOf.has(node) ? undefined : agenda.cluster.links.get(node);
      const stops = link === undefined ? NONE : withMigration(agenda, agenda.stepsOf(link.connection, "stop"));
      if (stops.length > 0) draft.link(probesOf(scopes.ofInstance(instance)), stops, "probe-before-stop");
    }
  }

  for (const { first, firstVerb, later, laterVerb, rule, ordering, sameNode } of precedences) {
    if (firstVerb !== "stop") continue;
    const { entry } = phases.of(later, laterVerb);
    if (entry.length === 0) continue;

    // A guest's connection is probed in vain while its machine stops, unless that is a live migration.
    const isGuest = rule === "host" && first.instances[0]?.primitive.connectsTo !== undefined;
    if (isGuest && !entry.some((task) => task.kind === "role" && task.migration !== undefined)) continue;

    if (sameNode === true) {
      const probes = flatMap(first.instances, (instance) => agenda.choresOf(instance, "probe"));
      draft.linkOnSameNode(probes, entry, "probe-before-stop");
    } else {
      draft.link(probesOf(first), withMigration(agenda, entry), "probe-before-stop", ordering);
    }
  }
}

/** A restarting instance, or a group member, is stopped only when its direct and indirect prerequisites are probed. */
function orderBeforeRestarts(context: Context, probesOf: ProbesOf, precedences: readonly Precedence[]): void {
  const { agenda, draft, scopes } = context;
  const restarts = (instance: Instance) =>
    agenda.stepsOf(instance, "stop").length > 0 &&
    (agenda.stepsOf(instance, "start").length > 0 ||
      agenda.isBlocked(instance, "start") ||
      instance.service.definition.kind === "group");
  const restarting = [...agenda.changing()].filter(restarts);
  if (restarting.length === 0) return;

  const prerequisites = prerequisitesOf(context, precedences);

  // Each scope has two barriers: `before` follows the probes of its prerequisites, and `after` also its own.
  const points = new Map<OrderScope, { readonly before: readonly Task[]; readonly after: readonly Task[] }>();
  const pointsOf = (scope: OrderScope) => {
    const known = points.get(scope) ?? {
      before: [draft.barrier(`${scope.id}_prerequisites_probed`)],
      after: [draft.barrier(`${scope.id}_all_probed`)],
    };
    points.set(scope, known);
    return known;
  };
  const follow = (earlier: readonly Task[], later: readonly Task[]) =>
    draft.link(earlier, later, "probe-before-restart");

  for (const instance of restarting) {
    follow(pointsOf(scopes.ofInstance(instance)).before, agenda.stepsOf(instance, "stop"));
  }

  // The iteration reaches the scopes that are added on the way.
  for (const [scope, { before, after }] of points) {
    const parent = scopes.parentOf(scope);
    follow(before, after);
    follow(probesOf(scope), after);
    if (parent !== undefined) follow(pointsOf(parent).before, before);
    for (const prerequisite of prerequisites.get(scope) ?? NONE) follow(pointsOf(prerequisite).after, before);
  }
}

function prerequisitesOf(
  { agenda, scopes }: Context,
  precedences: readonly Precedence[],
): ReadonlyMap<OrderScope, readonly OrderScope[]> {
  const prerequisites = new Map<OrderScope, OrderScope[]>();
  for (const { first, firstVerb, later, laterVerb, rule } of precedences) {
    if (rule === "optional-constraint" || rule === "ordered-clone") continue;
    if (activates(firstVerb) && activates(laterVerb)) append(prerequisites, later, first);
  }

  for (const { operation, instance, node } of agenda.roleSteps) {
    const link = operation === "start" ? agenda.cluster.links.get(node) : undefined;
    if (link !== undefined) append(prerequisites, scopes.ofInstance(instance), scopes.ofInstance(link.connection));
  }

  return prerequisites;
}

/** A migration begins the stop on its source, so it waits for the same probes. */
function withMigration(agenda: Agenda, tasks: readonly Task[]): readonly Task[] {
  return flatMap(tasks, (task) =>
    task.kind === "role" && task.migration !== undefined
      ? [task, ...agenda.stepsOf(task.instance, "migrate_to")]
      : [task],
  );
}
