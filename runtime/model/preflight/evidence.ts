// Collects what a verdict rests on besides the preflight checks: the comparisons of files, and the proofs of drills.

import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import type { Moment } from "../cib/moment.ts";
import { drilledPrimitives, proofsOf } from "../records/proofs.ts";
import { type Evidence, MAX_EVIDENCE, MAX_FAULTS } from "../status/readiness-schema.ts";
import type { Steps } from "../steps.ts";
import { type Comparison, isEqual, summariesOf } from "./comparisons.ts";

export function* allProofs(cib: Element, moment: Moment): Steps<Evidence["proofs"]> {
  const proofs = [];
  for (const resource of drilledPrimitives(cib)) {
    for (const { node, epochMs, gapMs } of proofsOf(cib, resource, moment))
      proofs.push({ resource, node, epochMs, ...(gapMs !== undefined && { gapMs }) });
    yield;
  }
  return proofs;
}

export function* evidenceOf(cib: Element, moment: Moment, comparisons: readonly Comparison[]): Steps<Evidence> {
  const byResource = [...groupBy(comparisons, ({ resource }) => resource)];
  return {
    compared: byResource.flatMap(([resource, pairs]) => (pairs.every(isEqual) ? resource : [])).slice(0, MAX_EVIDENCE),
    differences: summariesOf(comparisons, "difference").slice(0, MAX_FAULTS),
    proofs: (yield* allProofs(cib, moment)).slice(0, MAX_EVIDENCE),
  };
}
