// Schemas of the messages between kernels, and of client requests to a kernel. runtime/kernel/limits.ts has their
// limits. The types in runtime/kernel/messages.ts and runtime/kernel/membership/view.ts document them.

import type { Static, TSchema } from "typebox";
import * as Type from "typebox";
import type { Element } from "../../kernel/cib/element.ts";
import type { RefusalCode } from "../../kernel/error-codes.ts";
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
import { closed } from "../../model/values/schema.ts";
import { isElement } from "./element.ts";
import type { Proven, Same } from "./type-equality.ts";

const largest = Number.MAX_SAFE_INTEGER;

export const count = Type.Integer({ minimum: 0, maximum: largest });
export const nodeId = Type.Integer({ minimum: 1, maximum: 2 ** 31 - 1 });
export const incarnation = count;
export const id = Type.String({ minLength: 1, maxLength: MESSAGE_LIMITS.idCharacters });
/**
 * A name from the CIB, or one that is built from such names. The CIB has checked it, perhaps under an earlier release.
 */
export const cibName = Type.String();
export const text = Type.String({ maxLength: MESSAGE_LIMITS.textCharacters });
export const value = Type.String({ maxLength: DOCUMENT_LIMITS.valueCharacters });

export const elementSchema = Type.Refine(Type.Unsafe<Element>({ type: "object" }), isElement);

const nodeIncarnation = closed({ id: nodeId, incarnation });
const nodeIncarnations = Type.Array(nodeIncarnation, { maxItems: MESSAGE_LIMITS.departures });
const chain = { primaryNumber: count, seniority: count };

export const viewId = closed({ number: count, proposer: nodeId });

export const departureSchema = closed({
  id: nodeId,
  incarnation,
  cause: Type.Union([
    Type.Literal("left"),
    Type.Literal("silent"),
    Type.Literal("restarted"),
    Type.Literal("unreachable"),
  ]),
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
    attributes: Type.Record(Type.String(), Type.Union([value, Type.Null()]), attributeNames),
  }),
  closed({ edit: Type.Literal("delete"), path: pathSchema }),
  closed({ edit: Type.Literal("replace-configuration"), element: elementSchema }),
]);

export const changeRequestSchema = closed({
  id,
  edits: Type.Array(editSchema, { maxItems: MESSAGE_LIMITS.editsOfRequest }),
  base: Type.Optional(versionSchema),
  tolerates: Type.Optional(Type.Union([Type.Literal("agents"), Type.Literal("all")])),
  acceptLoss: Type.Optional(Type.Literal(true)),
  who: text,
  why: text,
});

export const refusalCode = Type.Unsafe<RefusalCode>(id);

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
  account: Type.Union([
    Type.Literal("left"),
    Type.Literal("fenced"),
    Type.Literal("outvoted"),
    Type.Literal("loss-accepted"),
    Type.Literal("unaccounted"),
  ]),
});

export const quorumStateSchema = closed({
  view: viewSchema,
  coordinator: nodeId,
  quorate: Type.Boolean(),
  primary: Type.Boolean(),
  unfenced: Type.Optional(Type.Literal(true)),
  established: Type.Boolean(),
  primaryNumber: count,
  votes: count,
  expectedVotes: count,
  reason: text,
  advisesRecovery: Type.Optional(Type.Boolean()),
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

const ofPrimary = { view: viewId, primaryNumber: count } as const;

export const kernelMessageSchemas = [
  closed({
    type: Type.Literal("state"),
    view: viewId,
    position: logPositionSchema,
    version: versionSchema,
    lastView: Type.Optional(pastView),
    sequence: count,
    statusDigest: digest,
    fenced: nodeIncarnations,
    startOverride: Type.Boolean(),
    nodeState: Type.Optional(elementSchema),
    brief: Type.Optional(Type.Literal(true)),
  }),
  closed({ type: Type.Literal("state-wanted"), view: viewId }),
  closed({
    type: Type.Literal("fetch"),
    view: viewId,
    after: Type.Optional(logPositionSchema),
    status: Type.Boolean(),
  }),
  closed({
    type: Type.Literal("fetched"),
    view: viewId,
    log: Type.Optional(differenceSchema),
    status: Type.Optional(elementSchema),
  }),
  closed({
    type: Type.Literal("catch-up"),
    view: viewId,
    primaryNumber: count,
    fenced: nodeIncarnations,
    startOverride: Type.Boolean(),
    arbiter: Type.Optional(
      closed({ register: id, number: count, text, advisesOverride: Type.Optional(Type.Literal(true)) }),
    ),
    log: Type.Optional(differenceSchema),
    status: Type.Optional(elementSchema),
    version: versionSchema,
    digest,
  }),
  closed({ type: Type.Literal("synced"), ...ofPrimary }),
  closed({ type: Type.Literal("adopt"), ...ofPrimary }),
  closed({ type: Type.Literal("adopted"), ...ofPrimary }),
  closed({ type: Type.Literal("established"), ...ofPrimary }),
  closed({
    type: Type.Literal("append"),
    view: viewId,
    sequence: count,
    entry: logEntrySchema,
    committed: count,
    more: Type.Optional(Type.Literal(true)),
    digest: Type.Optional(digest),
  }),
  closed({ type: Type.Literal("stored"), view: viewId, sequence: count }),
  closed({ type: Type.Literal("commit"), view: viewId, sequence: count }),
  closed({ type: Type.Literal("change"), view: viewId, request: changeRequestSchema }),
  closed({ type: Type.Literal("change-answer"), view: viewId, requestId: id, outcome: peerChangeOutcomeSchema }),
  closed({ type: Type.Literal("fenced"), view: viewId, node: nodeId, incarnation }),
  closed({ type: Type.Literal("start-override"), view: viewId }),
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
