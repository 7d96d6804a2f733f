// Collects what the readiness verdict rests on besides the preflight checks: the comparisons of files, and the results
// of drills. A drill is a test move of a service to a standby, and a proof is a successful one. `standingResults` are
// the results of drills that still hold.

import type { Element } from "../../kernel/cib/element.ts";
import { given, groupBy } from "../../kernel/objects.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { baseId } from "../../model/cib/resources.ts";
import { commandLine } from "../../model/command-line.ts";
import { standingResults } from "../../model/records/proofs.ts";
import { type Evidence, type Fault, MAX_EVIDENCE, MAX_FAULTS } from "../../model/status/readiness-schema.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { statusSteps } from "../../model/status.ts";
import type { Steps } from "../../model/steps.ts";
import { INFINITY } from "../../model/values/score.ts";
import { type Comparison, isEqual, summariesOf } from "./comparisons.ts";
import { knownFaults } from "./known-faults.ts";

/** Whether the fail count of one of the primitives bans it from the node. */
export function isBannedByFailure({ failures }: ClusterStatus, primitives: readonly string[], node: string): boolean {
  return failures
    .filter((failure) => failure.node === node && primitives.includes(baseId(failure.resource)))
    .some(({ count, threshold = 0 }) => count >= (threshold > 0 ? threshold : INFINITY));
}

/**
 * The latest successful drill for each primitive and node. A node has none while a part of the service is known not to
 * work there.
 */
export function* allProofs(cib: Element, moment: Moment): Steps<Evidence["proofs"]> {
  const results = standingResults(cib, moment).filter(({ failure }) => failure === undefined);
  if (results.length === 0) return [];

  const { nowEpochSeconds, zoneMinutes } = moment;
  const status = yield* statusSteps(cib, undefined, { epochMs: nowEpochSeconds * 1_000, ...given({ zoneMinutes }) });
  const proofs = new Map<string, Evidence["proofs"][number]>();
  for (const { primitives, node, epochMs, gapMs, isConnectOnly } of results) {
    yield;
    if (isBannedByFailure(status, primitives, node)) continue;
    if (primitives.some((id) => knownFaults(cib, moment, id, node).length > 0)) continue;

    for (const resource of primitives)
      proofs.set(`${resource} ${node}`, { resource, node, epochMs, ...given({ gapMs, isConnectOnly }) });
  }
  return [...proofs.values()];
}

export interface FailedDrill {
  readonly primitives: readonly string[];
  readonly fault: Required<Fault>;
}

/**
 * The failed drills that still count. They are not among the `knownFaults`, because those keep a drill away from a
 * node, and a failed drill must be repeatable.
 */
export function failedDrills(cib: Element, moment: Moment): FailedDrill[] {
  return standingResults(cib, moment).flatMap(({ id, primitives, node, failure }) => {
    if (failure === undefined) return [];

    const text = `The last drill of ${id} failed on ${node}: ${failure.replace(/\.$/, "")}. Repair that and repeat the drill, or use its --dismiss.`;
    return { primitives, fault: { code: "drill-failed", node, text, command: commandLine("drill", id, "--plan") } };
  });
}

export function* evidenceOf(cib: Element, moment: Moment, comparisons: readonly Comparison[]): Steps<Evidence> {
  const byResource = [...groupBy(comparisons, ({ resource }) => resource)];
  return {
    compared: byResource.flatMap(([resource, pairs]) => (pairs.every(isEqual) ? resource : [])).slice(0, MAX_EVIDENCE),
    differences: summariesOf(comparisons, "difference").slice(0, MAX_FAULTS),
    proofs: (yield* allProofs(cib, moment)).slice(0, MAX_EVIDENCE),
  };
}
