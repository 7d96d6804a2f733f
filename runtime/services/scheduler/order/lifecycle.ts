// The order within one resource: its role changes, live migration, monitors and history.
//
// `draft.link(a, b)` makes b wait for a. A chore is an operation that changes no role. phases.ts explains the points of
// a phase, such as `announcement` and `exit`.

import { NONE } from "../../../kernel/objects.ts";
import { copiesOf } from "../observe/queries.ts";
import type { RoleStep } from "../steps/step.ts";
import type { InstanceChore } from "./agenda.ts";
import type { Context } from "./context.ts";
import { IDLE, VERBS } from "./phases.ts";
import type { Task } from "./plan.ts";
import type { OrderScope } from "./scopes.ts";

/** An instance's steps run in this order. Those of one operation, such as the stops on several nodes, run together. */
const LIFECYCLE: readonly RoleStep["operation"][] = [
  "reload-agent",
  "demote",
  "migrate_to",
  "migrate_from",
  "stop",
  "start",
  "promote",
];

export function orderLifecycles(context: Context): void {
  const { agenda, draft, scopes } = context;

  for (const instance of agenda.changing()) {
    const steps = agenda.stepsOf(instance);
    if (steps.length === 1) continue;

    const stages = LIFECYCLE.map((operation) => agenda.stepsOf(instance, operation));
    draft.chain(stages, steps.some((step) => step.migration !== undefined) ? "migration" : "lifecycle");
  }

  for (const scope of scopes.collections) orderPhases(context, scope);
  for (const chore of agenda.chores) if (chore.kind !== "probe") orderChore(context, chore);
}

/** A group, clone or bundle as a whole is demoted, stopped, started and promoted in that order. */
function orderPhases({ draft, phases }: Context, scope: OrderScope): void {
  let previous = IDLE;
  for (const verb of VERBS) {
    const phase = phases.of(scope, verb);
    if (phase === IDLE) continue;
    draft.link(previous.exit, phase.announcement, "lifecycle");
    previous = phase;
  }

  // A bundle's content is told of a promotion only when the containers that stop are gone.
  const content = scope.kind === "bundle" ? scope.parts.at(-1) : undefined;
  if (content !== undefined)
    draft.link(phases.of(scope, "stop").exit, phases.of(content, "promote").announcement, "lifecycle");
}

function orderChore(context: Context, chore: InstanceChore): void {
  const { agenda, draft } = context;
  const { instance, node } = chore;
  const here = <Item extends RoleStep | InstanceChore>(tasks: readonly Item[]) =>
    tasks.filter((task) => task.node === node);

  switch (chore.kind) {
    case "monitor":
      draft.link(here(agenda.choresOf(instance, "probe")), [chore], "monitor");
      draft.link(here(agenda.stepsOf(instance)), [chore], "monitor");
      if (chore.operation.role !== "Stopped") draft.link(lastNotifications(context, chore), [chore], "monitor");
      break;
    case "cancel":
      if (chore.before !== undefined) draft.link([chore], here(agenda.stepsOf(instance, chore.before)), "cancel");
      break;
    case "clear-failures":
      if (instance.removed) draft.link([chore], agenda.stepsOf(instance, "stop"), "history");
      break;
    case "delete-history":
      for (const copy of instance.removed ? copiesOf(instance) : [instance]) {
        draft.link(agenda.stepsOf(copy, "stop"), [chore], "history");
      }
      draft.link([chore], agenda.stepsOf(instance, "start"), "history");
      break;
    default:
  }
}

/** The end of the last phase of which the chore's pool is notified. */
function lastNotifications({ phases, scopes }: Context, { instance }: InstanceChore): readonly Task[] {
  const pool = scopes.poolOf(instance);
  if (pool === undefined) return NONE;

  const notified = VERBS.map((verb) => phases.of(pool, verb)).findLast((phase) => phase.exit !== phase.completion);
  return notified?.exit ?? NONE;
}
