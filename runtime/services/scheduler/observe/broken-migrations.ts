// Decides what follows a live migration that has failed, or has lost its source: its two ends (the source and the
// target) are probed, and a single healthy copy stays where it is.
//
// This relies on the marks FAILED_MIGRATION and AWAITS_MIGRATION, which the coordinator adds to the histories. Without
// them, migrations.ts assumes that the resource may be active on both nodes.

import { NONE } from "../../../kernel/objects.ts";
import {
  AWAITS_MIGRATION,
  type Entry,
  entriesOf,
  FAILED_MIGRATION,
  isMigration,
  isProbe,
} from "../../../model/history/entries.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import { operationOf } from "../define/operations.ts";
import { type FactDraft, failureOf, type InstanceDraft, isActive, type ObservationDraft } from "./drafts.ts";
import { factOn } from "./queries.ts";
import type { Fact, Instance, Node, Observation } from "./state.ts";

/** Whether a migration has failed on this node, which is online and has not been probed since. */
export function awaitsProbe({ node, history }: Fact): boolean {
  return history?.attributes[FAILED_MIGRATION] !== undefined && node.presence === "online";
}

/**
 * The ends that have to be probed, whatever the configuration says about probes: a node on which a migration has
 * failed, its peer if that has no history, and a target that still awaits a migration whose source is unclean or no
 * longer runs the resource.
 */
export function doubtfulEnds({ nodes, distrusted }: Observation, instance: Instance): readonly Node[] {
  let ends: readonly Node[] = NONE;
  for (const fact of instance.facts) {
    const source = fact.history?.attributes[AWAITS_MIGRATION];
    if (awaitsProbe(fact)) {
      const peer = nodes.filter(({ name }) => name === fact.history?.attributes[FAILED_MIGRATION]);
      ends = [...ends, fact.node, ...peer.filter((node) => factOn(instance, node)?.history === undefined)];
    } else if (source && !instance.active.some(({ node }) => node.name === source && !distrusted.has(node))) {
      ends = [...ends, fact.node];
    }
  }
  return ends;
}

/**
 * Whether an earlier migration that did not arrive forbids one to `target`. The instance does not try the same target
 * again until its stop or a cleanup. It tries no other target either while a partial copy is left on the first.
 */
export function mustNotMigrate({ active: [fact, second], migrations }: Instance, target: Node): boolean {
  if (fact === undefined || second !== undefined || !(awaitsProbe(fact) || wasProbedLast(fact))) return false;

  const tried = lastMigration(fact)?.element.attributes["migrate_target"];
  return (
    tried === target.name ||
    migrations.some((leftover) => leftover.source === fact.node && leftover.target.name === tried)
  );
}

/** Corrects the pessimistic conclusions of migrations.ts with the results of the probes. */
export function observeBrokenMigration(draft: ObservationDraft, instance: InstanceDraft): void {
  const facts = instance.facts.filter(({ node }) => node.presence === "online" && !draft.distrusted.has(node));

  // Until its probe, the end that has reported the failure is taken to have the service. Each result brings a new plan.
  const isFound = facts.some((fact) => !awaitsProbe(fact) && isHealthy(fact) && wasProbedLast(fact));
  for (const fact of facts.filter(awaitsProbe)) {
    if (isFound || failedMigration(fact) === undefined) fact.role = "Stopped";
    fact.failed = undefined;
    instance.migrations.length = 0;
  }

  for (const fact of facts) {
    const failure = failedMigration(fact);
    if (failure === undefined) continue;

    const { migrate_source: source, migrate_target: target } = failure.element.attributes;
    const ends = facts.filter(({ node, history }) => history && (node.name === source || node.name === target));
    if (ends.every((end) => awaitsProbe(end) || wasProbedLast(end))) judgeEnds(draft, instance, fact, failure, ends);
  }
}

/**
 * Decides the recovery once each end is probed or awaits its probe. `fact` is the end that has reported the failure.
 * - A single healthy copy needs no recovery.
 * - With on-fail=block, the resource is blocked.
 * - After a failed migrate_to, what may be left on the target is noted for a stop, and does not count as a second copy.
 */
function judgeEnds(
  draft: ObservationDraft,
  instance: InstanceDraft,
  fact: FactDraft,
  failure: Entry,
  ends: FactDraft[],
): void {
  const copies = ends.filter(isActive);
  if (copies.length === 1 && copies.every(isHealthy)) return;

  if (operationOf(draft.definitions, instance.primitive, failure.operation, 0).onFail === "block") {
    fact.failed = { failure: failureOf(failure), recovery: "block" };
    return;
  }

  const target = ends.find((end) => end !== fact);
  if (failure.operation !== "migrate_to" || !target || target.node.maintenance || !isActive(fact)) return;

  // Either a partial copy is beside the healthy source, or the source has failed since, perhaps by leaving after all.
  if (isHealthy(fact) ? target.failed?.recovery !== "restart" : isActive(target)) return;
  Object.assign(target, { role: "Stopped", failed: undefined });
  instance.migrations.splice(0, Infinity, { kind: "target-not-stopped", source: fact.node, target: target.node });
}

function isHealthy(fact: Fact): boolean {
  return isActive(fact) && fact.failed === undefined;
}

function oneShots({ history }: Fact): Entry[] {
  return history === undefined ? [] : entriesOf(history).filter(({ intervalMs }) => intervalMs === 0);
}

function wasProbedLast(fact: Fact): boolean {
  return oneShots(fact).slice(-1).some(isProbe);
}

/** The entry of the last migration on the node. Undefined if anything but probes has followed it. */
function lastMigration(fact: Fact): Entry | undefined {
  const last = oneShots(fact).findLast((entry) => !isProbe(entry));
  return last && isMigration(last.operation) ? last : undefined;
}

function failedMigration(fact: Fact): Entry | undefined {
  const last = lastMigration(fact);
  return last && verdictOf(last, true) === "failed" ? last : undefined;
}
