// Determines the primitives that a wait is responsible for. A primitive that was failing before the change, and that
// the change does not affect, is out of scope.

import { baseId } from "../../model/cib/resources.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { correctedFailures } from "../../services/controller/planning/corrections.ts";
import { Related } from "../../services/controller/planning/related.ts";
import { hasNewParameters } from "../change/deferred-restarts.ts";
import { type Goal, namedBy } from "./goal.ts";
import type { Snapshot } from "./snapshot.ts";

export interface Scope {
  /** The primitives that the wait covers. It fails if one of them fails. */
  readonly judged: readonly string[];
  /** The primitives whose pending work may still lead to the goal. Includes `judged`. */
  readonly watched: readonly string[];
  /** The primitives that the change adds, enables or repairs, and that therefore have to run. */
  readonly enabled: readonly string[];
  /**
   * The primitives that must start before those that the goal names. Their failures count, even if they were failing
   * before the change.
   */
  readonly prerequisites: ReadonlySet<string>;
}

/**
 * The scope of a wait for `goal`. A primitive is `direct` if the goal names it, or the change enables it or alters its
 * plan. It is `affected` if groups, clones or constraints tie it to a direct primitive. Of the watched primitives:
 * - `settled` and `vacated` judge all, because these goals name no resource.
 * - `stopped` judges the direct ones.
 * - The other goals judge the affected ones.
 *
 * `before` and `after`: without and with the change, both before the cluster has acted on it.
 */
export function scopeOf(goal: Goal, before: Snapshot, after: Snapshot): Scope {
  if (goal.kind === "shut-down") return { judged: [], watched: [], enabled: [], prerequisites: new Set() };

  const all = [...new Set([...before.primitives.keys(), ...after.primitives.keys()])];
  const related = new Related(after.cib);

  // The given primitives, with all that groups, clones or constraints tie to them.
  const relatedTo = (ids: readonly string[]): ReadonlySet<string> => {
    const sets = new Set(ids.map((id) => related.setOf(id)));
    return new Set(all.filter((id) => sets.has(related.setOf(id))));
  };

  // A retry clears its failure while it runs.
  const retries = before.status.failures.filter(({ retry }) => retry?.state === "running");
  const retried = new Set(retries.map(({ resource }) => before.primitiveOf(resource)));
  const failed = before.status.failedOperations.map(({ resource }) => before.primitiveOf(resource));
  const hasFailed = new Set([...failed, ...retried]);
  const nearDisabled = relatedTo(all.filter((id) => after.primitives.get(id)?.disabled));
  const corrected = correctedFailures(before.cib, after.cib, after.moment).map(({ resource }) => baseId(resource));
  const enabled = all.filter((id) => {
    // A primitive that is tied to a disabled resource may rightly stay stopped.
    if (after.configured(id) === undefined || nearDisabled.has(id)) return false;
    if (before.configured(id) === undefined || before.primitives.get(id)?.disabled) return true;
    return corrected.includes(id) || (hasFailed.has(id) && hasNewParameters(before.cib, after.cib, id, after.moment));
  });

  const replanned = all.filter((id) => planText(before, id) !== planText(after, id));
  const affected = relatedTo([...namedBy(goal, after), ...replanned, ...enabled]);
  const direct = new Set([...namedBy(goal, after), ...replanned, ...enabled]);

  const nearFailure = relatedTo([...hasFailed]);
  const recovering = relatedTo([...hasFailed].filter((id) => retried.has(id) || isRecovering(before, id)));
  const watched = all.filter((id) => {
    if (direct.has(id) || !nearFailure.has(id)) return true;

    // The primitive is tied to one that had failed before the change. A recovery may go on for ever, so while one is
    // under way, watch the primitive only if it is affected, healthy and had no work before. Otherwise also watch the
    // work that it had already.
    if (recovering.has(id)) return affected.has(id) && !hasFailed.has(id) && !hasWork(before, id);
    return hasWork(before, id) || (affected.has(id) && !hasFailed.has(id));
  });

  const prerequisites = predecessorsOf(goal, after);
  if (goal.kind === "settled" || goal.kind === "vacated") return { judged: watched, watched, enabled, prerequisites };
  const judged = watched.filter((id) => (goal.kind === "stopped" ? direct : affected).has(id));
  return { judged, watched, enabled: [], prerequisites };
}

function predecessorsOf(goal: Goal, snapshot: Snapshot): ReadonlySet<string> {
  const found = new Set<string>();
  if (goal.kind !== "running" && goal.kind !== "restarted") return found;

  // Start with the last primitive, so that a long group is walked only once.
  for (const id of namedBy(goal, snapshot).reverse()) {
    if (found.has(id)) continue;
    for (const predecessor of prerequisitesOf(snapshot.cib, id, "predecessors")) found.add(predecessor);
  }
  return found;
}

function planText(snapshot: Snapshot, id: string): string {
  const actions = snapshot.planned(id).actions.map(({ operation, node }) => `${operation} ${node}`);
  return actions.sort().join();
}

function hasWork(snapshot: Snapshot, id: string): boolean {
  return snapshot.planned(id).actions.length > 0;
}

/** It is failed now, or is being tried again where it has failed. */
export function isRecovering(snapshot: Snapshot, id: string): boolean {
  const nodes = snapshot.status.failedOperations
    .filter((failure) => snapshot.primitiveOf(failure.resource) === id)
    .map(({ node }) => node);
  const isRetried = snapshot
    .planned(id)
    .actions.some(({ operation, node = "" }) => ["start", "promote"].includes(operation) && nodes.includes(node));
  return isRetried || snapshot.activities(id).some(({ failed }) => failed);
}
