// Shutdown locks: with shutdown-lock, a resource that a node's shutdown stops waits for that node to return.

import { SHUTDOWN_LOCK } from "../../../model/records/shutdown-lock.ts";
import { type FactDraft, type InstanceDraft, isActive, recheckAt, type Survey } from "./survey.ts";

/** `instance.active` must be complete. */
export function observeLock(survey: Survey, instance: InstanceDraft): void {
  const { properties, nowEpochSeconds } = survey.definitions;
  const { isFenceDevice, connectsTo } = instance.primitive;
  if (!properties.shutdownLock || instance.service.pool !== undefined || isFenceDevice || connectsTo !== undefined) {
    return;
  }

  const limitSeconds = Math.round(properties.shutdownLockMs / 1000);
  const lock = (fact: FactDraft, epochSeconds: number): void => {
    fact.lockedAtEpochSeconds = epochSeconds;
    if (limitSeconds > 0) recheckAt(survey, epochSeconds + limitSeconds + 1);
  };

  for (const fact of instance.facts) {
    const { node, history } = fact;
    const recorded = Number(history?.attributes[SHUTDOWN_LOCK]);
    if (recorded > 0) {
      const hasExpired = limitSeconds > 0 && nowEpochSeconds > recorded + limitSeconds;
      if (hasExpired || instance.active.length > 0) fact.lockEnded = true;
      else lock(fact, recorded);
    } else if (isActive(fact) && instance.active.length === 1 && node.leaving && !survey.distrusted.has(node)) {
      lock(fact, Number(node.attributes.get("shutdown")) || nowEpochSeconds);
    }
  }
}
