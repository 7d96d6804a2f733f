// The proofs of `systole drill`: on which nodes a service has worked, when, and after which gap. See
// docs/internals/drill.md.
//
// A proof holds a checksum of the definitions and files that it rests on. So it ends when they change, without a write.

import * as Type from "typebox";
import { Check } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { checksumOf } from "../availability/mark-set.ts";
import { configurationAt } from "../cib/configuration.ts";
import type { Moment } from "../cib/moment.ts";
import { baseId } from "../cib/resources.ts";
import { isAnyWithin, mountPointsOf } from "../preflight/suppliers.ts";
import { surveySchema } from "../preflight/survey.ts";
import { compareText, tryParseJson } from "../values/text.ts";
import { definitionOn, fingerprintOn, primitivesById, recordedSurvey } from "./preflight.ts";
import { clusterRecordEdit, PROOFS, safetyRecords } from "./safety-state.ts";

const proofSchema = Type.Object({
  node: Type.String(),
  epochMs: Type.Integer({ minimum: 0, maximum: 8.64e15 }),
  /** The longest time without an answer. Absent if there was no check: then only its monitors have seen it work. */
  gapMs: Type.Optional(Type.Integer({ minimum: 0 })),
  basis: Type.Integer(),
});
export type RecordedProof = Type.Static<typeof proofSchema>;
export type Proof = Omit<RecordedProof, "basis">;

/** Of one service. Open, because a later release may record more. */
const recordSchema = Type.Object({ primitives: Type.Array(Type.String()), proofs: Type.Array(proofSchema) });

function recordsIn(cib: Element) {
  return safetyRecords(cib).flatMap(({ kind, name, pair }) => {
    const record = kind === PROOFS ? tryParseJson(pair.attributes["value"] ?? "") : undefined;
    return record !== undefined && Check(recordSchema, record) ? { ...record, name } : [];
  });
}

/** The checksum of the definitions of these primitives, and of their files on the node. */
export function basisOf(cib: Element, primitives: readonly string[], node: string, moment: Moment): number {
  const configured = primitivesById(configurationAt(cib, moment));
  const resources = primitives.flatMap((id) => configured.get(id) ?? []);
  const mountPoints = resources.flatMap((resource) => mountPointsOf(definitionOn(cib, resource, node, moment)));

  const parts = resources.map((resource) => {
    const survey = recordedSurvey(cib, resource, node, moment);
    const files = (Check(surveySchema, survey) && survey.files?.entries) || [];
    // Storage that moves looks different while the service is on the node.
    const local = files.filter(({ path, realPath = path }) => !isAnyWithin([path, realPath], mountPoints));
    return [
      fingerprintOn(cib, resource, node, moment),
      local
        .filter(({ kind }) => kind !== "unchecked")
        .map(({ path, state, digest, access }) => [path, state, digest, access]),
    ];
  });
  return checksumOf(JSON.stringify(parts));
}

/** The valid proofs of a primitive: the latest for each node, sorted by node. An offline node has none. */
export function proofsOf(cib: Element, primitive: string, moment: Moment): Proof[] {
  const valid = recordsIn(cib)
    .filter(({ primitives }) => primitives.includes(baseId(primitive)))
    .flatMap(({ primitives, proofs }) =>
      proofs.flatMap(({ basis, ...proof }) => (basis === basisOf(cib, primitives, proof.node, moment) ? proof : [])),
    )
    .sort((a, b) => compareText(a.node, b.node) || a.epochMs - b.epochMs);
  return [...new Map(valid.map((proof) => [proof.node, proof])).values()];
}

/** The primitives that have proofs, valid or not. It is much cheaper than asking for each. */
export function drilledPrimitives(cib: Element): Set<string> {
  return new Set(recordsIn(cib).flatMap(({ primitives }) => primitives));
}

export interface DrillOutcome {
  /** The resource that was moved. */
  readonly id: string;
  readonly primitives: readonly string[];
  readonly proofs: readonly RecordedProof[];
  /** These nodes lose their proofs, also those of other services with one of the primitives. */
  readonly failedNodes: readonly string[];
}

/** They also remove the records of deleted resources. */
export function proofEdits(cib: Element, outcome: DrillOutcome, moment: Moment): CibEdit[] {
  const configured = primitivesById(configurationAt(cib, moment));
  const drilled = `${PROOFS.name}${outcome.id}`;
  const records = recordsIn(cib);
  const write = (name: string, primitives: readonly string[], proofs: readonly RecordedProof[]) =>
    clusterRecordEdit(cib, name, proofs.length === 0 ? undefined : JSON.stringify({ primitives, proofs }));
  const stands = ({ node }: Proof) => !outcome.failedNodes.includes(node);

  const ofOthers = records.flatMap(({ name, primitives, proofs }) => {
    if (name === drilled) return [];
    if (!primitives.every((id) => configured.has(id))) return write(name, primitives, []);

    const isRefuted = !proofs.every(stands) && primitives.some((id) => outcome.primitives.includes(id));
    return isRefuted ? write(name, primitives, proofs.filter(stands)) : [];
  });

  const earlier = records.find(({ name }) => name === drilled)?.proofs ?? [];
  const latest = [...new Map([...earlier, ...outcome.proofs].map((proof) => [proof.node, proof])).values()];
  return latest.length === 0 ? ofOthers : [...ofOthers, write(drilled, outcome.primitives, latest.filter(stands))];
}
