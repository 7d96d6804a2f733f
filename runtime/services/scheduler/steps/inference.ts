// Derives all claims (such as "web must stop", see step.ts) from the seeds, by applying the rules until none is added.
// Each claim is visited once, so the time is linear in the size of the dependencies.

import { append, flat, groupBy, NONE } from "../../../kernel/objects.ts";
import type { Instance } from "../observe/state.ts";
import type { Dependency } from "./dependency.ts";
import type { Goals } from "./goal.ts";
import { admits, claimOf, DEPENDENCY_RULES, type DependencyRule, INSTANCE_RULES, received } from "./rules.ts";
import { type Claim, type Ground, linkCounter, type Premise } from "./step.ts";

/** Why the claim holds for the instance, if it does. */
export type Claims = (instance: Instance, claim: Claim) => Premise | undefined;

/**
 * A rule that waits on one dependency. It fires when more than `spare` rows have the claim. With three copies and
 * clone-min=2, one row is spare, and the second "no start" blocks the dependents.
 */
interface Trigger {
  readonly rule: DependencyRule;
  readonly dependency: Dependency;
  readonly claim: Claim;
  spare: number;
}

/** One row's share in a trigger. All instances of the row refer to it. */
interface Watch {
  readonly trigger: Trigger;
  counted: boolean;
}

const RULES_BY_KIND = groupBy(
  DEPENDENCY_RULES.flatMap((rule) => rule.along.map((kind) => ({ kind, rule }))),
  ({ kind }) => kind,
);
const RULES_BY_CLAIM = groupBy(
  INSTANCE_RULES.flatMap((rule) => rule.when.map((claim) => ({ claim, rule }))),
  ({ claim }) => claim,
);

export function infer(seeds: readonly Ground[], dependencies: readonly Dependency[], goals: Goals): Claims {
  const inference = new Inference(goals);
  for (const { instance, claim, premise } of seeds) inference.add(instance, claim, premise);
  for (const dependency of dependencies) inference.watch(dependency);
  inference.run();
  return (instance, claim) => inference.claims(instance, claim);
}

class Inference {
  readonly #goals: Goals;
  readonly #known = new Map<Claim, Map<Instance, Premise>>();
  readonly #watches = new Map<Instance, Watch[]>();
  /** First in, first out, so that each claim keeps its shortest derivation. */
  readonly #worklist: Ground[] = [];
  /** Counts the links of a premise that stem from a lost quorum or ticket. */
  readonly #losses = linkCounter(
    (link) => link.kind === "placement" && this.#goals(link.instance).imperative.length > 0,
  );

  constructor(goals: Goals) {
    this.#goals = goals;
  }

  claims(instance: Instance, claim: Claim): Premise | undefined {
    return this.#known.get(claim)?.get(instance);
  }

  add(instance: Instance, claim: Claim, premise: Premise): void {
    if (this.claims(instance, claim) !== undefined || !admits(this.#goals(instance), claim)) return;

    this.#known.set(claim, (this.#known.get(claim) ?? new Map<Instance, Premise>()).set(instance, premise));
    this.#worklist.push({ instance, claim, premise });
  }

  watch(dependency: Dependency): void {
    for (const { rule } of RULES_BY_KIND.get(dependency.kind) ?? NONE) {
      const rows = rule.backwards ? [dependency.dependents] : dependency.first;
      const claim = claimOf(rule.when, rule.backwards ? dependency.thenVerb : dependency.firstVerb);
      const trigger = { rule, dependency, claim, spare: rows.length - dependency.minimum };
      if (trigger.spare < 0) this.#fire(trigger, { kind: "missing", tie: dependency.tie });

      for (const row of rows) {
        const watch = { trigger, counted: false };
        for (const instance of row) append(this.#watches, instance, watch);
      }
    }
  }

  run(): void {
    // The loop also visits the findings that it appends.
    for (const finding of this.#worklist) {
      this.#applyWithin(finding);
      this.#applyAcross(finding);
    }
  }

  /** Applies the rules about one instance to a new claim. */
  #applyWithin({ instance, claim: added }: Ground): void {
    for (const { rule } of RULES_BY_CLAIM.get(added) ?? NONE) {
      const claim = rule.when[0] ?? added;
      const premise = this.claims(instance, claim);
      if (premise === undefined || rule.only?.(this.#goals(instance)) === false) continue;

      if (rule.when.every((condition) => this.claims(instance, condition) !== undefined))
        this.add(instance, rule.gives, { kind: "derived", rule: rule.name, instance, claim, premise });
    }
  }

  /** Counts a new claim for the dependencies that watch its instance, and fires those that have no row to spare. */
  #applyAcross({ instance, claim, premise }: Ground): void {
    for (const watch of this.#watches.get(instance) ?? NONE) {
      const { trigger } = watch;
      if (trigger.claim !== claim || watch.counted) continue;

      watch.counted = true;
      trigger.spare -= 1;
      if (trigger.spare !== -1) continue;

      const { rule, dependency } = trigger;
      this.#fire(trigger, { kind: "derived", rule: rule.name, tie: dependency.tie, instance, claim, premise });
    }
  }

  #fire({ rule, dependency }: Trigger, premise: Premise): void {
    const claim = claimOf(rule.gives, rule.backwards ? dependency.firstVerb : dependency.thenVerb);
    const isLoss = () => this.#losses(premise) > 0;
    for (const instance of rule.backwards ? flat(dependency.first) : dependency.dependents) {
      const goal = this.#goals(instance);
      const left = rule.only?.(goal) === false ? undefined : received(goal, claim, dependency, isLoss);
      if (left !== undefined) this.add(instance, left, premise);
    }
  }
}
