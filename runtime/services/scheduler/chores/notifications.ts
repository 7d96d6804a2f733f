// Notifications: when a pool with notify=true changes, its instances that are active at that moment are told before and
// after each kind of step.

import { flatMap } from "../../../kernel/objects.ts";
import type { Verb } from "../compile/cluster.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import { coreOf } from "../place/rows.ts";
import type { RoleStep, Steps } from "../steps/step.ts";
import type { Chore } from "./chore.ts";
import { type Outlook, stepsOf } from "./outlook.ts";

/**
 * The notifications in the order of a pool's steps. `after` says which of its own steps an instance has taken by then.
 */
const MOMENTS: readonly { verb: Verb; phase: "pre" | "post"; after: "nothing" | "stops" | "starts" }[] = [
  { verb: "demote", phase: "pre", after: "nothing" },
  { verb: "demote", phase: "post", after: "nothing" },
  { verb: "stop", phase: "pre", after: "nothing" },
  { verb: "stop", phase: "post", after: "stops" },
  { verb: "start", phase: "pre", after: "stops" },
  { verb: "start", phase: "post", after: "starts" },
  { verb: "promote", phase: "pre", after: "starts" },
  { verb: "promote", phase: "post", after: "starts" },
];

export function notifications(outlook: Outlook): Chore[] {
  const notifying = outlook.cluster.services.filter(({ pool }) => pool?.notify);
  return flatMap(notifying, (service) => {
    const audience = audienceOf(service);
    const steps = announcedSteps(outlook.steps, audience);
    const verbs = new Set(steps.map(({ operation }) => operation));
    const followsFence = steps.some(({ implied }) => implied === "fence");

    const moments = MOMENTS.filter(({ verb }) => verbs.has(verb));
    return flatMap(moments, ({ verb, phase, after }) =>
      flatMap(audience, (instance) =>
        listeningOn(outlook, instance, after).map(
          (node): Chore => ({ kind: "notify", instance, node, phase, verb, followsFence }),
        ),
      ),
    );
  });
}

/** The instances that notify each other. A bundle's containers and connections take no part. */
export function audienceOf(service: Service): readonly Instance[] {
  return flatMap(service.rows, coreOf);
}

export function announcedSteps(steps: Steps, audience: readonly Instance[]): readonly RoleStep[] {
  return flatMap(audience, (instance) => stepsOf(steps, instance).filter(({ implied }) => implied !== "expected"));
}

/** The node on which the instance is active at that moment and can be notified, as a list of at most one. */
function listeningOn(outlook: Outlook, instance: Instance, after: "nothing" | "stops" | "starts"): readonly Node[] {
  if (instance.frozen !== undefined) return [];

  const steps = announcedSteps(outlook.steps, [instance]);
  const start = steps.find(({ operation }) => operation === "start");
  if (after === "starts" && start !== undefined) return [start.node];

  const node = instance.active[0]?.node;
  if (node === undefined) return [];

  // An instance that outlives a broken connection is told over the new one.
  const isReconnected = outlook.lasting.has(node) && !steps.some(({ implied }) => implied === "fence");
  if (!outlook.reachable.has(node) && !isReconnected) return [];
  return after !== "nothing" && steps.some(({ operation }) => operation === "stop") ? [] : [node];
}
