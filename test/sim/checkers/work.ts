// Checks that the cluster is idle: no action is left, and every resource is where the scheduler wants it.

import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { WORLD_EPOCH_MS } from "../../../runtime/sim/clock.ts";
import { md5Hex } from "../../../runtime/sim/hashes.ts";
import { singleResources } from "../configuration.ts";
import { canWrite, type Facts, machinesOf } from "../observations.ts";
import { remoteAndGuestNames } from "../remote/dials.ts";
import { primitivesOf, serviceOf } from "../resources/definitions.ts";

/** Says what is missing; undefined when nothing is. */
export function workMissing(facts: Facts): string | undefined {
  const cib = facts.members[0]?.life?.cib;
  if (cib === undefined) return "there is no CIB";
  // Planning is expensive, and useless for a document that is about to change. So plan only at the second check.
  if (!checkedDocuments.has(cib)) {
    checkedDocuments.add(cib);
    return "the CIB has just changed";
  }
  const plan = planOf(cib, facts.nowMs);
  if (plan.actions.length > 0) return `still to be done: ${plan.actions.join(", ")}`;
  const connections = remoteAndGuestNames(facts.dials.remotes);
  const wanted = new Set<string>();
  for (const { resource, node, role } of plan.placements) {
    if (node === undefined || role === "Stopped" || connections.includes(resource)) continue;
    wanted.add(serviceOf(resource));
    const computer = machinesOf(facts).find((each) => each.name === node);
    const state = computer?.state(serviceOf(resource));
    if (
      childNamed(childNamed(childNamed(cib, "configuration"), "resources"), "primitive", resource)?.attributes[
        "class"
      ] === "stonith"
    )
      continue;
    const right = role === "Promoted" ? state === "promoted" : state === "running";
    if (!right) return `${resource} should be ${role} on ${node} and is ${state}`;
    if (computer !== undefined && !canWrite(facts, computer)) return `${node} runs ${resource} without its storage`;
  }

  const configured = primitivesOf(cib);
  const leftover = [...facts.members, ...(facts.remotes ?? [])]
    .flatMap((node) => node.active())
    .find((service) => !configured.has(service));
  if (leftover !== undefined) return `${leftover} is deleted, and still runs`;

  const idle = singleResources(facts.dials).filter((service) => configured.has(service) && !wanted.has(service));
  return idle.length === 0 ? undefined : `nothing runs ${idle.join(", ")}`;
}

interface Plan {
  readonly actions: readonly string[];
  readonly placements: ReturnType<typeof schedule>["placements"];
}

/** Documents seen by an earlier check. */
const checkedDocuments = new WeakSet<Element>();
const plans = new WeakMap<Element, Plan>();

function planOf(cib: Element, nowMs: number): Plan {
  const before = plans.get(cib);
  if (before !== undefined) return before;
  const { graph, placements } = schedule(cib, { nowEpochSeconds: Math.floor((WORLD_EPOCH_MS + nowMs) / 1000), md5Hex });
  const real = graph.synapses.filter((synapse) => synapse.action.kind !== "pseudo");
  const plan = { actions: real.map(({ action }) => `${action.operationKey} on ${action.node}`), placements };
  plans.set(cib, plan);
  return plan;
}
