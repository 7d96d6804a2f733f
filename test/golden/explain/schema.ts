// The stable schema of `systole explain --json`. Tests check the output against it, and docs/reference/explain-json.md
// is generated from it and from codes.ts.

import Type, { type Static } from "typebox";
import type { ExplainData } from "../../../runtime/cli/explain/explain.ts";
import { closed } from "../../../runtime/model/values/schema.ts";
import { editSchema, patchsetSchema } from "../../../runtime/protocol/peer/kernel.ts";
import type { Proven, Same } from "../../../runtime/protocol/peer/type-equality.ts";
import { EFFECTS } from "../../../runtime/services/scheduler/explain.ts";
import type { Reason } from "../../../runtime/services/scheduler/mod.ts";

const strings = Type.Array(Type.String());

const reasonFields = {
  code: Type.String({ description: "One of the [reason codes](#reason-codes)." }),
  text: Type.String({ description: 'A human-readable clause that follows "because".' }),
  constraint: Type.Optional(Type.String({ description: "Id of the constraint that says so." })),
  element: Type.Optional(Type.String({ description: "Id of another element of the CIB that says so." })),
  option: Type.Optional(Type.String({ description: "Option that says so, by its value or by its default." })),
  resource: Type.Optional(Type.String({ description: "Another resource that it comes from." })),
  node: Type.Optional(Type.String()),
  score: Type.Optional(Type.Integer({ description: "1000000 and -1000000 mean INFINITY and -INFINITY." })),
  ticket: Type.Optional(Type.String()),
  count: Type.Optional(Type.Integer({ description: "Failures counted." })),
  threshold: Type.Optional(Type.Integer({ description: "How many failures are allowed." })),
  expiresInSeconds: Type.Optional(Type.Integer({ description: "When the reason ends by itself, or begins." })),
  action: Type.Optional(Type.String({ description: "Key of the action that it comes from." })),
};
const nestedReasonSchema = closed({ ...reasonFields, because: Type.Optional(Type.Array(Type.Ref("Reason"))) });
const reasonSchema = Type.Unsafe<Reason>(Type.Cyclic({ Reason: nestedReasonSchema }, "Reason"));
const flatReasonSchema = Type.Object(reasonFields);

const waitSchema = closed({
  operation: Type.String(),
  operationKey: Type.String(),
  resource: Type.Optional(Type.String()),
  node: Type.Optional(Type.String()),
  code: Type.String({ description: "One of the [wait codes](#wait-codes)." }),
  constraint: Type.Optional(Type.String()),
});

const actionSchema = closed({
  operation: Type.String(),
  operationKey: Type.String(),
  node: Type.Optional(Type.String()),
  state: Type.Union([Type.Literal("planned"), Type.Literal("blocked"), Type.Literal("implied")]),
  because: Type.Array(reasonSchema),
  waitsFor: Type.Array(waitSchema),
});

const effectSchema = closed({
  effect: Type.Enum([...EFFECTS]),
  resource: Type.Optional(Type.String({ description: "Absent when a node is fenced." })),
  node: Type.String(),
  to: Type.Optional(Type.String({ description: "Where it moves to." })),
});

const partSchema = closed({
  text: Type.String(),
  command: Type.Optional(Type.String()),
  deletes: Type.Optional(Type.String({ description: "Id of the constraint that it deletes." })),
  edits: Type.Array(editSchema),
});

const changeSchema = closed({
  edits: Type.Array(editSchema),
  parts: Type.Array(partSchema),
  effects: Type.Array(effectSchema, { description: "What else happens then, the worst first." }),
  moreMayMove: Type.Optional(
    Type.Literal(true, { description: "Other resources may move too, which was not checked." }),
  ),
  patchset: Type.Optional(patchsetSchema),
});

const goalSchema = closed({
  goal: Type.Union([Type.Literal("runs"), Type.Literal("promoted"), Type.Literal("absent")]),
  change: Type.Optional(changeSchema),
  none: Type.Optional(reasonSchema),
});

const nodeSchema = closed({
  node: Type.String(),
  score: Type.Optional(Type.Integer({ description: "Absent when the node was not in question at all." })),
  steps: Type.Array(closed({ change: Type.Integer(), score: Type.Integer(), reason: reasonSchema })),
  excluded: Type.Optional(reasonSchema),
  changes: Type.Array(goalSchema),
});

const resourceSchema = closed({
  resource: Type.String({ description: "Instance id, with :N for instances of clones." }),
  node: Type.Optional(Type.String({ description: "Where it shall be; absent when it is to be stopped." })),
  role: Type.String(),
  activeOn: strings,
  leftFailed: Type.Optional(
    Type.Literal(true, { description: "It has failed, and is not recovered: it is blocked or not managed." }),
  ),
  room: Type.Optional(
    closed(
      { of: Type.String(), most: Type.Integer() },
      { description: "Of a clone or bundle: what there may be only so many of on a node." },
    ),
  ),
  because: Type.Array(reasonSchema),
  nodes: Type.Array(nodeSchema),
  actions: Type.Array(actionSchema),
});

const nodeViewSchema = closed({
  node: Type.String(),
  runs: strings,
  comes: strings,
  leaves: strings,
  could: Type.Array(closed({ resource: Type.String(), score: Type.Integer() })),
  cannot: strings,
});

export const ExplainSchema = closed({
  node: Type.Optional(nodeViewSchema),
  nodeActions: Type.Array(actionSchema),
  resources: Type.Array(resourceSchema),
  afterMaintenance: Type.Array(effectSchema, { description: "What waits for the end of a maintenance." }),
});

/** The objects of the output, by their names in the manual. */
export const EXPLAIN_OBJECTS = {
  Explanation: ExplainSchema,
  Resource: resourceSchema,
  Node: nodeSchema,
  Goal: goalSchema,
  Change: changeSchema,
  Part: partSchema,
  Effect: effectSchema,
  Action: actionSchema,
  Wait: waitSchema,
  NodeView: nodeViewSchema,
  Reason: nestedReasonSchema,
};

/** Compile-time proof that the schema matches the output. */
export type ExplainProofs = [
  Proven<Same<Static<typeof flatReasonSchema>, Omit<Reason, "because">>>,
  Proven<Same<Static<typeof ExplainSchema>, ExplainData>>,
];
