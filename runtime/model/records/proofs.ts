// The results of `systole drill`: on which nodes a service has worked or failed, and when. A successful result is
// called a proof. See docs/internals/drill.md.
//
// A result holds its "basis": checksums of the definitions and files that were in place. So it stops applying when they
// change, without a write.

import * as Type from "typebox";
import { Check } from "typebox/schema";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten, type Moment } from "../cib/moment.ts";
import { readParameters } from "../cib/resources.ts";
import { configSection } from "../cib/sections.ts";
import { checksumOf } from "../values/checksum.ts";
import { isCommandLine } from "../values/command-lines.ts";
import { compareText, tryParseJson } from "../values/text.ts";
import { isAnyWithin, mountPointsOf } from "./preflight/suppliers.ts";
import { surveySchema } from "./preflight/survey.ts";
import { definitionOn, fingerprintOn, primitivesById, recordedSurvey } from "./preflight.ts";
import { clusterRecordEdit, PROOFS, safetyRecords } from "./safety-state.ts";

const basisSchema = Type.Object({
  definitions: Type.Integer(),
  files: Type.Integer(),
  /**
   * A checksum of what the surveys could not see, and of the key of their digests. If this differs, `files` may differ
   * although no file has changed.
   */
  coverage: Type.Integer(),
});
type Basis = Type.Static<typeof basisSchema>;

const resultSchema = Type.Object({
  node: Type.String(),
  epochMs: Type.Integer({ minimum: 0, maximum: 8.64e15 }),
  /** The longest time without an answer. Absent if there was no check: then only its monitors have seen it work. */
  gapMs: Type.Optional(Type.Integer({ minimum: 0 })),
  isConnectOnly: Type.Optional(Type.Boolean()),
  /** Why the drill has failed there. A result without it is a proof. */
  failure: Type.Optional(Type.String()),
  basis: basisSchema,
});
export type NodeResult = Type.Static<typeof resultSchema>;

/** The record of one service. Unknown members are allowed, because a later release may record more. */
const recordSchema = Type.Object({ primitives: Type.Array(Type.String()), results: Type.Array(resultSchema) });

export interface DrillRecord {
  /** The resource that was moved. */
  readonly id: string;
  readonly primitives: readonly string[];
  readonly results: readonly NodeResult[];
}

export function recordsIn(cib: Element): DrillRecord[] {
  return safetyRecords(cib).flatMap(({ kind, name, pair }) => {
    const record = kind === PROOFS ? tryParseJson(pair.attributes["value"] ?? "") : undefined;
    return record !== undefined && Check(recordSchema, record) ? { ...record, id: name.slice(PROOFS.name.length) } : [];
  });
}

/**
 * The present basis of these primitives on the node. Undefined if the node reports nothing, as when it is offline. With
 * `hasPrivateNames`, the names of files in private directories count too.
 */
export function basisOf(
  cib: Element,
  primitives: readonly string[],
  node: string,
  moment: Moment,
  hasPrivateNames = false,
): Basis | undefined {
  const configured = primitivesById(configurationAt(cib, moment));
  const resources = primitives.flatMap((id) => configured.get(id) ?? []);
  const mountPoints = resources.flatMap((resource) => mountPointsOf(definitionOn(cib, resource, node, moment)));

  const fingerprints = resources.map((resource) => fingerprintOn(cib, resource, node, moment));
  if (fingerprints.includes(undefined)) return undefined;

  const lists = resources.map((resource) => {
    const survey = recordedSurvey(cib, resource, node, moment);
    return Check(surveySchema, survey) ? survey.files : undefined;
  });
  // Read-only users must find the same basis, without the names that are hidden from them.
  const hidden = hasPrivateNames ? [] : lists.flatMap((list) => list?.privateDirectories ?? []);
  const shown = (path: string) => hidden.find((directory) => isAnyWithin([path], [directory])) ?? path;

  // Leave out what changes with the role of the node: findings about data, storage that moves, and whether a directory
  // is empty.
  const files = lists
    .flatMap((list) => list?.entries ?? [])
    .filter(({ kind }) => kind !== "unchecked" && kind !== "damaged")
    .filter(({ path, realPath = path }) => !isAnyWithin([path, realPath], mountPoints))
    .map((file) => ({ ...file, path: shown(file.path), ...(file.realPath && { realPath: shown(file.realPath) }) }))
    .map((file) => (file.isDirectory && file.state === "empty" ? { ...file, state: "present" } : file));
  const unknown = files.filter(({ state }) => state === "unknown");

  return {
    definitions: checksumOf(JSON.stringify(fingerprints)),
    files: checksumOf(JSON.stringify(files.map(({ path, state, digest, access }) => [path, state, digest, access]))),
    coverage: checksumOf(JSON.stringify([unknown, lists.map((list) => [list?.keyId, list?.incomplete])])),
  };
}

/**
 * Whether a result still applies: its definitions and files must be unchanged. If the `coverage` differs, it is
 * uncertain whether the files have changed. Then a proof lapses, but a failure stays.
 */
function holds({ basis, failure }: NodeResult, present: Basis | undefined): boolean {
  if (basis.definitions !== present?.definitions) return false;
  return basis.files === present.files || (failure !== undefined && basis.coverage !== present.coverage);
}

/** Whether a result applies if its basis includes private file names. Release 0.3.0 recorded its results that way. */
function holdsWithNames({ basis }: NodeResult, present: Basis | undefined): boolean {
  return basis.definitions === present?.definitions && basis.files === present.files;
}

/** The results that still hold, sorted by node and then by time. */
export function standingResults(cib: Element, moment: Moment) {
  return recordsIn(cib)
    .flatMap(({ id, primitives, results }) => results.map((result) => ({ ...result, id, primitives })))
    .filter(
      (result) =>
        holds(result, basisOf(cib, result.primitives, result.node, moment)) ||
        holdsWithNames(result, basisOf(cib, result.primitives, result.node, moment, true)),
    )
    .sort((a, b) => compareText(a.node, b.node) || a.epochMs - b.epochMs);
}

function recordEdit(cib: Element, { id, primitives }: DrillRecord, results: readonly NodeResult[]): CibEdit {
  const value = results.length === 0 ? undefined : JSON.stringify({ primitives, results });
  return clusterRecordEdit(cib, `${PROOFS.name}${id}`, value);
}

/** Files the results of a group or a clone under its new id. They rest on its primitives alone. */
export function movedProofEdits(cib: Element, from: string, to: string): CibEdit[] {
  const record = recordsIn(cib).find(({ id }) => id === from);
  if (record === undefined) return [];
  return [recordEdit(cib, record, []), recordEdit(cib, { ...record, id: to }, record.results)];
}

function removalEdits(cib: Element, record: DrillRecord, isRemoved: (result: NodeResult) => boolean): CibEdit[] {
  const kept = record.results.filter((result) => !isRemoved(result));
  return kept.length === record.results.length ? [] : [recordEdit(cib, record, kept)];
}

/**
 * Records the results of a drill. A failure also withdraws the proofs of services that share a primitive. Records of
 * deleted resources are removed.
 */
export function resultEdits(cib: Element, drill: DrillRecord, moment: Moment): CibEdit[] {
  const configured = primitivesById(configurationAt(cib, moment));
  const records = recordsIn(cib);
  const failedNodes = drill.results.flatMap(({ node, failure }) => (failure === undefined ? [] : node));
  const isRefuted = ({ node, failure }: NodeResult) => failure === undefined && failedNodes.includes(node);

  const ofOthers = records.flatMap((record) => {
    if (record.id === drill.id) return [];
    if (!record.primitives.every((id) => configured.has(id))) return recordEdit(cib, record, []);
    return record.primitives.some((id) => drill.primitives.includes(id)) ? removalEdits(cib, record, isRefuted) : [];
  });

  const earlier = records.find(({ id }) => id === drill.id)?.results ?? [];
  const latest = [...new Map([...earlier, ...drill.results].map((result) => [result.node, result])).values()];
  return latest.length === 0 ? ofOthers : [...ofOthers, recordEdit(cib, drill, latest)];
}

/**
 * Completes a change: removes the results of services whose command lines it alters. The basis does not cover these
 * parameters, because read-only users could guess them from it.
 */
export function withoutOutdatedResults(previous: Element, next: Element): Element {
  if (configSection(previous, "resources") === configSection(next, "resources")) return next;

  const commandLinesOf = (cib: Element, id: string): string => {
    const configuration = configurationAt(cib, lastWritten(previous));
    const resource = primitivesById(configuration).get(id);
    const parameters = resource === undefined ? [] : [...readParameters(resource, configuration.input)];
    return JSON.stringify(parameters.filter(([name, value]) => isCommandLine(name, value)).sort());
  };
  const edits = recordsIn(next)
    .filter(({ primitives }) => primitives.some((id) => commandLinesOf(previous, id) !== commandLinesOf(next, id)))
    .map((record) => recordEdit(next, record, []));
  const edited = applyEdits(next, edits);
  return edited.ok ? edited.cib : next;
}

/** Removes the failures of the services with one of these resources, on one node or on all. */
export function dismissalEdits(cib: Element, resources: readonly string[], only?: string): CibEdit[] {
  const isDismissed = ({ node, failure }: NodeResult) => failure !== undefined && node === (only ?? node);
  return recordsIn(cib)
    .filter(({ id, primitives }) => [id, ...primitives].some((part) => resources.includes(part)))
    .flatMap((record) => removalEdits(cib, record, isDismissed));
}
