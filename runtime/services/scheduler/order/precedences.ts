// Precedences between resources: what groups, clones, bundles, hosts and constraints say must happen first.
//
// A phase is all the steps of a scope that have one verb, such as its starts (phases.ts).

import { INFINITY } from "../../../model/values/score.ts";
import { activates, type Ordering, type Verb } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import { addressesOf, hostsOf } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import type { Context } from "./context.ts";
import { IDLE, VERBS } from "./phases.ts";
import type { Rule } from "./rules.ts";
import type { OrderScope } from "./scopes.ts";

/** One phase comes before another. It holds for their steps, and has consequences for migrations and probes. */
export interface Precedence {
  readonly first: OrderScope;
  readonly firstVerb: Verb;
  readonly later: OrderScope;
  readonly laterVerb: Verb;
  readonly rule: Rule;
  readonly ordering?: Ordering;
  /** It holds only between tasks on the same node. */
  readonly sameNode?: boolean;
}

/** The verbs by which an instance takes, and gives up, the role that a colocation names. */
const ROLE_CHANGES: Record<Role, { readonly arrivals: readonly Verb[]; readonly departures: readonly Verb[] }> = {
  Stopped: { arrivals: [], departures: [] },
  Started: { arrivals: ["start"], departures: ["stop"] },
  Unpromoted: { arrivals: ["start", "demote"], departures: ["stop", "promote"] },
  Promoted: { arrivals: ["promote"], departures: ["demote"] },
};

export function precedencesOf(context: Context): readonly Precedence[] {
  return [
    ...sequences(context),
    ...foundations(context, addressesOf(context.agenda.cluster), "replica"),
    ...foundations(context, hostsOf(context.agenda.cluster), "host"),
    ...constraints(context),
    ...antiColocations(context),
  ];
}

/**
 * The precedences among the members of a group, and among the copies of an ordered clone. They start in order and stop
 * in reverse. A part that has steps (`busy`) follows the nearest earlier part that has steps too.
 */
function* sequences({ phases, scopes }: Context): Iterable<Precedence> {
  for (const { kind, parts, ordered } of scopes.collections) {
    if (!ordered) continue;
    const rule = kind === "group" ? "group" : "ordered-clone";

    for (const verb of VERBS) {
      let neighbour: OrderScope | undefined;
      let lastBusy: OrderScope | undefined;
      for (const later of activates(verb) ? parts : parts.toReversed()) {
        const busy = phases.of(later, verb) !== IDLE;
        if (busy && lastBusy !== undefined) yield { first: lastBusy, firstVerb: verb, later, laterVerb: verb, rule };

        // An idle member has no step to wait for, but it may have probes.
        const probesMatter = (verb === "start" && kind === "group") || (verb === "stop" && busy);
        if (probesMatter && neighbour !== undefined && !(busy && neighbour === lastBusy)) {
          yield { first: neighbour, firstVerb: verb, later, laterVerb: verb, rule };
        }

        neighbour = later;
        if (busy) lastBusy = later;
      }
    }
  }
}

/** What an instance runs on starts before it, and stops after it. Each pair is the instance, then its foundation. */
function* foundations({ scopes }: Context, pairs: Iterable<[Instance, Instance]>, rule: Rule): Iterable<Precedence> {
  for (const [above, below] of pairs) {
    const foundation = scopes.ofInstance(below);
    const dependent = scopes.ofInstance(above);
    yield { first: foundation, firstVerb: "start", later: dependent, laterVerb: "start", rule };
    yield { first: dependent, firstVerb: "stop", later: foundation, laterVerb: "stop", rule };
  }
}

/**
 * The order constraints. Where only some prerequisites are needed (clone-min, require-all=false), all that can run are
 * still waited for.
 */
function* constraints({ agenda, scopes }: Context): Iterable<Precedence> {
  for (const ordering of agenda.cluster.orderings) {
    const later = scopes.ofSubject(ordering.then.subject);
    for (const { subject, verb } of ordering.first) {
      const first = scopes.ofSubject(subject);

      // A member cannot start after its own group has, so such a constraint gives way.
      const isOwnPart = verb === "start" && scopes.parentOf(later) === first;
      const rule = ordering.kind === "mandatory" && !isOwnPart ? "constraint" : "optional-constraint";
      yield { first, firstVerb: verb, later, laterVerb: ordering.then.verb, rule, ordering };
    }
  }
}

function* antiColocations({ agenda, scopes }: Context): Iterable<Precedence> {
  for (const { score, dependent, dependentRole, primary, primaryRole } of agenda.cluster.colocations) {
    if (score > -INFINITY) continue;
    yield* makeWay(scopes.ofSubject(dependent), scopes.ofSubject(primary), dependentRole, primaryRole);
    yield* makeWay(scopes.ofSubject(primary), scopes.ofSubject(dependent), primaryRole, dependentRole);
  }
}

/** For a mandatory anti-colocation: `first` gives up its role before `later` takes its own. */
function* makeWay(first: OrderScope, later: OrderScope, leavingRole?: Role, arrivingRole?: Role): Iterable<Precedence> {
  const sameNode = first.kind === "instance" && later.kind === "instance";

  for (const firstVerb of ROLE_CHANGES[leavingRole ?? "Started"].departures) {
    for (const laterVerb of ROLE_CHANGES[arrivingRole ?? "Started"].arrivals) {
      yield { first, firstVerb, later, laterVerb, rule: "anti-colocation", sameNode };
    }
  }
}

/** Adds the edges between the steps of each precedence. */
export function orderPrecedences({ draft, phases }: Context, precedences: readonly Precedence[]): void {
  for (const { first, firstVerb, later, laterVerb, rule, ordering, sameNode } of precedences) {
    const { exit } = phases.of(first, firstVerb);
    const { entry } = phases.of(later, laterVerb);
    if (sameNode === true) draft.linkOnSameNode(exit, entry, rule);
    else draft.link(exit, entry, rule, ordering);

    if (rule !== "constraint" || firstVerb !== "start" || laterVerb !== "start" || exit.length === 0) continue;

    // A prerequisite starts only after its running dependent has stopped, since that stop may fail. One that stops
    // first waits for its dependent already.
    const isBase = ordering?.direction === "as-written" && first.instances[0]?.service.pool === undefined;
    if (isBase && phases.of(first, "stop") === IDLE)
      draft.link(phases.of(later, "stop").exit, phases.of(first, "start").entry, "dependent-stopped", ordering);
  }
}
