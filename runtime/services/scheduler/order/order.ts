// The ordering stage: derives what each step and chore waits for. The rules are listed in rules.ts.

import type { Chore } from "../chores/chore.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Steps } from "../steps/step.ts";
import { Agenda } from "./agenda.ts";
import { withoutIdleBarriers } from "./barriers.ts";
import { orderConnections } from "./connections.ts";
import type { Context } from "./context.ts";
import { withoutCycles } from "./cycles.ts";
import { Draft } from "./draft.ts";
import { orderFencing, orderUnfencing } from "./fencing.ts";
import { orderUnprobedGuests } from "./guests.ts";
import { orderLifecycles } from "./lifecycle.ts";
import { orderMigrations } from "./migrations.ts";
import { orderCapacity, orderShutdowns } from "./nodes.ts";
import { orderOrphans } from "./orphans.ts";
import { Phases } from "./phases.ts";
import type { Plan, Task } from "./plan.ts";
import { orderPrecedences, precedencesOf } from "./precedences.ts";
import { orderProbes } from "./probes.ts";
import { Scopes } from "./scopes.ts";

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
