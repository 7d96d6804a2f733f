// Reports the steps that a cycle of mandatory orderings keeps out of a plan.

import { given } from "../../../kernel/objects.ts";
import { abridged, counted } from "../../../model/values/wording.ts";
import type { Cluster, Event, Ordering } from "../compile/cluster.ts";
import { keyOf } from "../graph/names.ts";
import type { Instance } from "../observe/state.ts";
import type { Task } from "../order/plan.ts";
import type { PlanRemark, Reason } from "../result.ts";
import type { BlockedStep } from "../steps/step.ts";

const MAX_NAMED = 4;

/** The problem to report, and the steps of the cycle as blocked ones. Undefined if the cycle has no step. */
export function reportCycle(
  { orderings }: Cluster,
  cyclic: readonly Task[],
): { problem: PlanRemark; steps: BlockedStep[] } | undefined {
  const steps = cyclic.filter((task) => task.kind === "role");
  if (steps.length === 0) return undefined;

  const stuck = new Set(steps.map(({ instance, operation }) => `${instance.index} ${operation}`));
  const keysOf = ({ subject, verb }: Event) => subject.rows.flat().map(({ index }) => `${index} ${verb}`);
  const isStuck = (event: Event) => keysOf(event).some((key) => stuck.has(key));
  const suspects = orderings.filter(
    ({ kind, first, then }) => kind === "mandatory" && isStuck(then) && first.some(isStuck),
  );
  const awaited = new Map(suspects.flatMap((ordering) => keysOf(ordering.then).map((key) => [key, ordering])));

  const keys = steps.map((step) => keyOf(step).operationKey);
  const cut = counted(steps.length, "action is", "actions are");
  const constraints = [...new Set(suspects.map(({ origin }) => origin.constraint))];
  const advice =
    constraints.length === 0
      ? "Check the order constraints between them."
      : `Change or remove one of these constraints: ${constraints.join(", ")}.`;
  const text = `${abridged(keys, MAX_NAMED)} wait for each other, so ${cut} left out of the plan. ${advice}`;
  const element = constraints[0] ?? steps[0]?.instance.service.id;

  return {
    problem: { severity: "error", code: "order-circle", ...given({ element }), text },
    steps: steps.map((step) => {
      const { instance, operation } = step;
      return { ...step, blocked: { kind: "cycle", instance, ordering: awaited.get(`${instance.index} ${operation}`) } };
    }),
  };
}

export function cycleReason(instance: Instance, ordering: Ordering | undefined): Reason {
  const first = ordering?.first[0];
  if (ordering === undefined || first === undefined)
    return { code: "order-circle", text: "it would wait for a cycle of order constraints", resource: instance.id };

  const { constraint } = ordering.origin;
  const text = `it would wait for ${first.verb} of ${first.subject.id} (order ${constraint}), and the order constraints form a cycle there`;
  return { code: "order-circle", text, resource: first.subject.id, constraint };
}
