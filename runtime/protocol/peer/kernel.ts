// Schemas of the messages between kernels, and of client requests to a kernel. runtime/kernel/limits.ts has their
// limits. The types in runtime/kernel/messages.ts and runtime/kernel/membership/view.ts document them.

import type { Static, TSchema } from "typebox";
import * as Type from "typebox";
import type { Element } from "../../kernel/cib/element.ts";
import { DOCUMENT_LIMITS, MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { View } from "../../kernel/membership/view.ts";
import type {
  ChangeOutcome,
  ChangeRequest,
  CibVersion,
  KernelMessage,
  LogEntry,
  LogPosition,
  LogSnapshot,
  PastChange,
  QuorumState,
} from "../../kernel/messages.ts";
import { MAX_ERAS } from "../../kernel/quorum/era.ts";
import { closed } from "../../model/values/schema.ts";
import {
  attributeValue,
  count,
  id,
  incarnation,
  literals,
  message,
  nodeId,
  onlyTrue,
  refusalCode,
  text,
  value,
} from "../../services/wire/fields.ts";
import { isElement } from "./element.ts";
import type { Proven, Same } from "./type-equality.ts";

export const elementSchema = Type.Refine(Type.Unsafe<Element>({ type: "object" }), isElement);

export const nodeIncarnation = closed({ id: nodeId, incarnation });
const nodeIncarnations = Type.Array(nodeIncarnation, { maxItems: MESSAGE_LIMITS.departures });
const chain = { primaryNumber: count, seniority: count };

export const viewId = closed({ number: count, proposer: nodeId });

export const departureSchema = closed({
  id: nodeId,
  incarnation,
  cause: literals("left", "silent", "restarted", "unreachable"),
});

export const votesSchema = closed({ expected: count, twoNode: Type.Boolean(), device: Type.Optional(count) });

export const viewSchema = closed({
  id: viewId,
  members: Type.Array(closed({ ...chain, id: nodeId, incarnation, featureLevel: count }), {
    minItems: 1,
    maxItems: MESSAGE_LIMITS.nodes,
  }),
  departures: Type.Array(departureSchema, { maxItems: MESSAGE_LIMITS.departures }),
  backendQuorate: Type.Optional(Type.Boolean()),
  backendVotes: Type.Optional(votesSchema),
});

export const versionSchema = closed({ adminEpoch: count, epoch: count, numUpdates: count });

const pathSchema = Type.Array(closed({ name: id, id: Type.Optional(value) }), {
  maxItems: DOCUMENT_LIMITS.depth,
});
const attributeNames = { maxProperties: DOCUMENT_LIMITS.attributes } as const;

const changeSchema = Type.Union([
  closed({ operation: Type.Literal("create"), path: pathSchema, position: count, element: elementSchema }),
  closed({
    operation: Type.Literal("modify"),
    path: pathSchema,
    set: Type.Record(Type.String(), value, attributeNames),
    unset: Type.Array(id, { maxItems: DOCUMENT_LIMITS.attributes }),
  }),
  closed({ operation: Type.Literal("move"), path: pathSchema, position: count }),
  closed({ operation: Type.Literal("delete"), path: pathSchema, position: count }),
]);

export const patchsetSchema = closed({
  source: versionSchema,
  target: versionSchema,
  changes: Type.Array(changeSchema, { maxItems: MESSAGE_LIMITS.changesOfPatchset }),
});

export const editSchema = Type.Union([
  closed({ edit: Type.Literal("put"), parent: pathSchema, element: elementSchema }),
  closed({
    edit: Type.Literal("set"),
    path: pathSchema,
    attributes: Type.Record(Type.String(), attributeValue, attributeNames),
  }),
  closed({ edit: Type.Literal("delete"), path: pathSchema }),
  closed({ edit: Type.Literal("replace-configuration"), element: elementSchema }),
]);

export const changeRequestSchema = closed({
  id,
  edits: Type.Array(editSchema, { maxItems: MESSAGE_LIMITS.editsOfRequest }),
  base: Type.Optional(versionSchema),
  tolerates: Type.Optional(literals("agents", "all")),
  acceptLoss: onlyTrue,
  who: text,
  why: text,
});

const changeOutcomeWith = <Code extends TSchema>(code: Code) =>
  Type.Union([
    closed({ outcome: Type.Literal("done"), version: versionSchema }),
    closed({ outcome: Type.Literal("refused"), code, reason: text }),
    closed({ outcome: Type.Literal("unknown"), reason: text }),
  ]);

/** For the control API, whose clients may stand in for a node and refuse with any code. */
export const changeOutcomeSchema = changeOutcomeWith(id);
const peerChangeOutcomeSchema = changeOutcomeWith(refusalCode);

export const logPositionSchema = closed({
  primaryNumber: count,
  index: count,
  adoptedPrimary: count,
  wholePrimary: Type.Optional(count),
  promisedPrimary: count,
  promisedMembers: nodeIncarnations,
  intact: Type.Boolean(),
  empty: Type.Boolean(),
});

export const logEntrySchema = closed({
  primaryNumber: count,
  index: count,
  requestId: id,
  who: text,
  why: text,
  epochMs: count,
  patchset: patchsetSchema,
  durable: Type.Boolean(),
});

const missingSchema = closed({
  id: nodeId,
  incarnation,
  account: literals("left", "fenced", "outvoted", "loss-accepted", "unaccounted"),
});

export const quorumStateSchema = closed({
  view: viewSchema,
  coordinator: nodeId,
  quorate: Type.Boolean(),
  primary: Type.Boolean(),
  unfenced: onlyTrue,
  established: Type.Boolean(),
  primaryNumber: count,
  votes: count,
  expectedVotes: count,
  reason: text,
  advisesRecovery: Type.Optional(Type.Boolean()),
  rivalry: Type.Optional(text),
  missing: Type.Array(missingSchema, { maxItems: MESSAGE_LIMITS.departures }),
});

export const pastChangeSchema = closed({
  number: count,
  version: versionSchema,
  who: text,
  why: text,
  epochMs: count,
  changes: count,
  characters: count,
  patch: Type.Optional(closed({ forth: patchsetSchema, back: patchsetSchema })),
});

export const logSnapshotSchema = closed({
  cib: elementSchema,
  position: logPositionSchema,
  recentRequests: Type.Array(closed({ id, version: versionSchema }), {
    maxItems: MESSAGE_LIMITS.recentRequests,
  }),
  history: Type.Array(pastChangeSchema, { maxItems: MESSAGE_LIMITS.pastChanges }),
});

const digest = Type.String({ maxLength: MESSAGE_LIMITS.idCharacters });

const differenceSchema = Type.Union([
  closed({
    difference: Type.Literal("entries"),
    entries: Type.Array(logEntrySchema, { maxItems: MESSAGE_LIMITS.entriesOfCatchUp }),
  }),
  closed({
    difference: Type.Literal("whole"),
    snapshot: logSnapshotSchema,
  }),
]);

const pastView = closed({ number: count, proposer: nodeId, proposerIncarnation: incarnation });

const eraReport = closed({
  eras: Type.Array(id, { maxItems: MAX_ERAS }),
  votes: Type.Array(count, { maxItems: MESSAGE_LIMITS.nodes }),
  allVotes: count,
  backup: Type.Optional(id),
  primaryForMs: Type.Optional(count),
  chosenAgoMs: Type.Optional(count),
  awaitsChoice: Type.Optional(Type.Boolean()),
});

const ofPrimary = { view: viewId, primaryNumber: count } as const;

export const kernelMessageSchemas = [
  message("state", {
    view: viewId,
    position: logPositionSchema,
    version: versionSchema,
    lastView: Type.Optional(pastView),
    sequence: count,
    statusDigest: digest,
    fenced: nodeIncarnations,
    startOverride: Type.Boolean(),
    nodeState: Type.Optional(elementSchema),
    brief: onlyTrue,
    era: eraReport,
  }),
  message("state-wanted", { view: viewId }),
  message("fetch", {
    view: viewId,
    after: Type.Optional(logPositionSchema),
    status: Type.Boolean(),
  }),
  message("fetched", {
    view: viewId,
    log: Type.Optional(differenceSchema),
    status: Type.Optional(elementSchema),
  }),
  message("catch-up", {
    view: viewId,
    primaryNumber: count,
    fenced: nodeIncarnations,
    startOverride: Type.Boolean(),
    arbiter: Type.Optional(closed({ register: id, number: count, text, advisesOverride: onlyTrue })),
    isSuperseded: onlyTrue,
    log: Type.Optional(differenceSchema),
    status: Type.Optional(elementSchema),
    founding: Type.Optional(logEntrySchema),
    version: versionSchema,
    digest,
  }),
  message("synced", ofPrimary),
  message("adopt", ofPrimary),
  message("adopted", ofPrimary),
  message("established", ofPrimary),
  message("append", {
    view: viewId,
    sequence: count,
    entry: logEntrySchema,
    committed: count,
    more: onlyTrue,
    digest: Type.Optional(digest),
  }),
  message("stored", { view: viewId, sequence: count }),
  message("commit", { view: viewId, sequence: count }),
  message("change", { view: viewId, request: changeRequestSchema }),
  message("change-answer", { view: viewId, requestId: id, outcome: peerChangeOutcomeSchema }),
  message("fenced", { view: viewId, node: nodeId, incarnation }),
  message("start-override", { view: viewId }),
] as const;

/** Compile-time proof that the schemas match the types. */
export type KernelProofs = [
  Proven<Same<Static<typeof viewSchema>, View>>,
  Proven<Same<Static<typeof versionSchema>, CibVersion>>,
  Proven<Same<Static<typeof changeRequestSchema>, ChangeRequest>>,
  Proven<Same<Static<typeof peerChangeOutcomeSchema>, ChangeOutcome>>,
  Proven<Same<Static<typeof logPositionSchema>, LogPosition>>,
  Proven<Same<Static<typeof logEntrySchema>, LogEntry>>,
  Proven<Same<Static<typeof pastChangeSchema>, PastChange>>,
  Proven<Same<Static<typeof logSnapshotSchema>, LogSnapshot>>,
  Proven<Same<Static<typeof quorumStateSchema>, QuorumState>>,
  Proven<Same<Static<(typeof kernelMessageSchemas)[number]>, KernelMessage>>,
];
