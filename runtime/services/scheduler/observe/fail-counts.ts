// Fail counts, from the node attributes fail-count-RESOURCE#OPERATION_INTERVAL and
// last-failure-RESOURCE#OPERATION_INTERVAL.

import { baseId } from "../../../model/cib/resources.ts";
import { lacksKey } from "../../../model/records/remote-access.ts";
import { addScores, parseScore } from "../../../model/values/score.ts";
import { ensureFact } from "./drafts.ts";
import type { Inventory } from "./inventory.ts";
import type { Node } from "./state.ts";

export interface FailCount {
  readonly count: number;
  /** 0 if it is not recorded. */
  readonly lastEpochSeconds: number;
}

export const NO_FAILURES: FailCount = { count: 0, lastEpochSeconds: 0 };

const ATTRIBUTE = /^(?:fail-count|last-failure)-([^#]+)#.+_\d+$/;

/**
 * The totals over all operations, by history id. Numbered ids are also summed up under the plain one, for anonymous
 * clones.
 */
export function failCountsOn({ attributes }: Node): ReadonlyMap<string, FailCount> {
  const totals = new Map<string, FailCount>();
  for (const name of attributes.keys()) {
    const id = name.startsWith("#") ? undefined : ATTRIBUTE.exec(name)?.[1];
    if (id === undefined) continue;

    const value = attributes.get(name) ?? "";
    for (const key of new Set([id, baseId(id)])) {
      let { count, lastEpochSeconds } = totals.get(key) ?? NO_FAILURES;
      if (name.startsWith("fail-count")) count = addScores(count, parseScore(value) ?? 0);
      else lastEpochSeconds = Math.max(lastEpochSeconds, Number(value) || 0);
      totals.set(key, { count, lastEpochSeconds });
    }
  }
  return totals;
}

/**
 * The failures of the resources in a container or a guest count towards its host's migration threshold. A bundle's do
 * not, nor does a missing key.
 */
export function chargeHosts({ instances }: Inventory): void {
  for (const { primitive, service, facts } of instances.values()) {
    const host = primitive.hostedBy === undefined ? undefined : instances.get(primitive.hostedBy);
    if (host === undefined || service.definition.kind === "bundle") continue;

    for (const { node, failCount, failures } of facts) {
      if (failCount === 0 || (primitive.connectsTo !== undefined && lacksKey(failures))) continue;
      const fact = ensureFact(host, node, host.id);
      fact.failCount = addScores(fact.failCount, failCount);
    }
  }
}
