// What follows from all of an instance's facts together: where it is active, and whether the cluster may touch it.

import { flatMap } from "../../../kernel/objects.ts";
import { SHUTDOWN_LOCK } from "../../../model/records/shutdown-lock.ts";
import {
  type FactDraft,
  type InstanceDraft,
  isActive,
  type ObservationDraft,
  recheckAt,
  type ServiceDraft,
} from "./drafts.ts";
import { copiesOf, isAnonymous, isUnreadable, requiresFencing } from "./queries.ts";
import type { Fact, Instance } from "./state.ts";

/** Fills in `index`, `active`, `multiplyActive` and `frozen`, and returns all instances in their final order. */
export function completeInstances(
  draft: ObservationDraft,
  services: readonly ServiceDraft[],
  frozenByTicket: ReadonlySet<string>,
): Instance[] {
  const instances: InstanceDraft[] = [];
  for (const row of flatMap(services, ({ rows }) => rows)) {
    for (const instance of row.instances) {
      instance.index = instances.push(instance) - 1;
      instance.active = activeFacts(draft, instance);
      instance.multiplyActive = isMultiplyActive(draft, instance);
      instance.frozen = frozenBy(draft, instance) ?? (frozenByTicket.has(instance.id) ? "ticket" : undefined);
      observeLock(draft, instance);
      // The fail counts of a frozen instance are not cleared.
      if (instance.frozen !== undefined) for (const fact of instance.facts) fact.forgiven = undefined;
    }

    // The members of a group are blocked together.
    const blocked = row.instances.find(({ frozen }) => frozen === "multiple-active");
    if (blocked?.service.definition.settings.multipleActive !== "block") continue;
    for (const instance of row.instances) instance.frozen ??= "multiple-active";
  }

  // No further copy starts beside one whose state is unknown.
  const doubtful = new Set(flatMap(instances.filter(isUnreadable), copiesOf));
  for (const instance of instances)
    if (instance.active.length === 0 && doubtful.has(instance)) instance.frozen ??= "failed";
  return instances;
}

function isReachable({ distrusted }: ObservationDraft, { node }: Fact): boolean {
  return node.presence === "online" && !distrusted.has(node);
}

/** The facts of the nodes on which the instance may be active. Those on reachable nodes come first. */
function activeFacts(draft: ObservationDraft, { facts }: InstanceDraft): Fact[] {
  const active = facts.filter(isActive);
  if (active.length > 1) active.sort((a, b) => Number(isReachable(draft, b)) - Number(isReachable(draft, a)));
  return active;
}

function isMultiplyActive(draft: ObservationDraft, instance: Instance): boolean {
  const { active, migrations } = instance;
  if (active.length < 2) return false;

  const counted = requiresFencing(instance) ? active : active.filter((fact) => isReachable(draft, fact));

  // Halfway through a live migration, the instance is expected on two nodes.
  return counted.length > (migrations.some(({ kind }) => kind === "half-done") ? 2 : 1);
}

/**
 * Why the cluster must not start, stop or move the instance. The first reason that applies counts. Undefined if none
 * does.
 */
function frozenBy(
  { definitions }: ObservationDraft,
  { service, primitive, facts, active, multiplyActive, migrations, ignoresMaintenance }: Instance,
): Instance["frozen"] {
  const { settings } = primitive;
  if (settings.maintenance) return "maintenance";
  if (!ignoresMaintenance && active.some(({ node }) => node.maintenance)) return "node-maintenance";

  // An unreadable state on one node concerns all copies of an anonymous clone, not the one that happens to hold the
  // fact. `completeInstances` freezes those that are stopped.
  const isShared = ({ spared }: Fact) => spared === "probe" && isAnonymous({ service, primitive });
  if (facts.some((fact) => fact.failed?.recovery === "block" && !isShared(fact))) return "failed";
  if (!settings.managed || (service.orphan && !definitions.properties.stopRemoved)) return "unmanaged";
  const isDoubled = multiplyActive || migrations.some(({ kind }) => kind === "half-done");
  return isDoubled && settings.multipleActive === "block" ? "multiple-active" : undefined;
}

/**
 * With shutdown-lock, a resource that a node's shutdown stops waits for that node to return. `instance.active` must be
 * complete.
 */
function observeLock(draft: ObservationDraft, instance: InstanceDraft): void {
  const { properties, nowEpochSeconds } = draft.definitions;
  const { isFenceDevice, connectsTo } = instance.primitive;
  if (!properties.shutdownLock || instance.service.pool !== undefined || isFenceDevice || connectsTo !== undefined) {
    return;
  }

  const limitSeconds = Math.round(properties.shutdownLockMs / 1000);
  const lock = (fact: FactDraft, epochSeconds: number): void => {
    fact.lockedAtEpochSeconds = epochSeconds;
    if (limitSeconds > 0) recheckAt(draft, epochSeconds + limitSeconds + 1);
  };

  for (const fact of instance.facts) {
    const { node, history } = fact;
    const recorded = Number(history?.attributes[SHUTDOWN_LOCK]);
    if (recorded > 0) {
      const hasExpired = limitSeconds > 0 && nowEpochSeconds > recorded + limitSeconds;
      if (hasExpired || instance.active.length > 0) fact.lockEnded = true;
      else lock(fact, recorded);
    } else if (isActive(fact) && instance.active.length === 1 && node.leaving && !draft.distrusted.has(node)) {
      lock(fact, Number(node.attributes.get("shutdown")) || nowEpochSeconds);
    }
  }
}
