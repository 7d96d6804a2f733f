// A lost quorum or ticket makes a stop or demotion imperative: it waits for no dependent that cannot stop. This file
// extends that to all the steps that it waits for. So a stack goes down in order as far as it can, and no storage is
// taken from a database that could have stopped.

import { append, flat } from "../../../kernel/objects.ts";
import type { Verb } from "../compile/cluster.ts";
import type { Instance } from "../observe/state.ts";
import type { Dependency } from "./dependency.ts";
import { type Goal, type Goals, isActive } from "./goal.ts";
import type { Situation } from "./situation.ts";

/** The dependencies whose dependents stop before `first` does. */
const NESTING: readonly Dependency["kind"][] = ["sequence", "hosted", "reached", "addressed"];

/** The goals, with the imperative steps extended. */
export function withRetreat({ cluster, goals }: Situation, dependencies: readonly Dependency[]): Goals {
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
