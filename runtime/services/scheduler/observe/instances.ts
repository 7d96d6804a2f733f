// What follows from all of an instance's facts together: where it is active, and whether the cluster may touch it.

import { flatMap } from "../../../kernel/objects.ts";
import { observeLock } from "./locks.ts";
import type { Fact, Instance } from "./state.ts";
import { type InstanceDraft, isActive, type ServiceDraft, type Survey } from "./survey.ts";

/** Returns all instances in their final order. */
export function completeInstances(
  survey: Survey,
  services: readonly ServiceDraft[],
  frozenByTicket: ReadonlySet<string>,
): Instance[] {
  const instances: Instance[] = [];
  for (const row of flatMap(services, ({ rows }) => rows)) {
    for (const instance of row.instances) {
      instance.index = instances.push(instance) - 1;
      instance.active = activeFacts(survey, instance);
      instance.multiplyActive = isMultiplyActive(survey, instance);
      instance.frozen = frozenBy(survey, instance) ?? (frozenByTicket.has(instance.id) ? "ticket" : undefined);
      observeLock(survey, instance);
      if (instance.frozen !== undefined) for (const fact of instance.facts) fact.forgiven = undefined;
    }

    // The members of a group are blocked together.
    const blocked = row.instances.find(({ frozen }) => frozen === "multiple-active");
    if (blocked?.service.definition.settings.multipleActive !== "block") continue;
    for (const instance of row.instances) instance.frozen ??= "multiple-active";
  }
  return instances;
}

function isReachable({ distrusted }: Survey, { node }: Fact): boolean {
  return node.presence === "online" && !distrusted.has(node);
}

/** Those on reachable nodes come first. */
function activeFacts(survey: Survey, { facts }: InstanceDraft): Fact[] {
  const active = facts.filter(isActive);
  return active.length < 2
    ? active
    : active.sort((a, b) => Number(isReachable(survey, b)) - Number(isReachable(survey, a)));
}

function isMultiplyActive(survey: Survey, { active, migrations, primitive }: Instance): boolean {
  if (active.length < 2) return false;

  const { requires } = primitive.settings;
  const counted =
    requires === "nothing" || requires === "quorum" ? active.filter((fact) => isReachable(survey, fact)) : active;
  return counted.length > (migrations.some(({ kind }) => kind === "half-done") ? 2 : 1);
}

function frozenBy(
  { definitions }: Survey,
  { service, primitive, facts, active, multiplyActive, migrations }: Instance,
): Instance["frozen"] {
  const { settings } = primitive;
  if (settings.maintenance) return "maintenance";
  if (active.some(({ node }) => node.maintenance)) return "node-maintenance";
  if (facts.some(({ failed }) => failed?.recovery === "block")) return "failed";
  if (!settings.managed || (service.orphan && !definitions.properties.stopRemoved)) return "unmanaged";
  const isDoubled = multiplyActive || migrations.some(({ kind }) => kind === "half-done");
  return isDoubled && settings.multipleActive === "block" ? "multiple-active" : undefined;
}
