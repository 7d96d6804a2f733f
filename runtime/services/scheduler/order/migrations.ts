// Orders live migrations. A migration stands for both a stop and a start, so it waits for what either would wait for by
// a precedence (precedences.ts).

import { flatMap } from "../../../kernel/objects.ts";
import type { RoleStep } from "../steps/step.ts";
import type { Context } from "./context.ts";
import type { Precedence } from "./precedences.ts";
import type { OrderScope } from "./scopes.ts";

/**
 * For each precedence "first, then the start or stop of later" in which `later` migrates, makes its migrate_to wait.
 * For an anti-colocation (`sameNode`), it waits only for the steps of `first` on the migration's target. Otherwise it
 * waits for the whole phase of `first`, except where `first` is a primitive that migrates along with it.
 */
export function orderMigrations(context: Context, precedences: readonly Precedence[]): void {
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
