// Schemas that the services share with clients: requests, their outcomes, and events.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { INFINITY } from "../../model/values/score.ts";
import { attributeValue, id, literals, milliseconds, onlyTrue, refusalCode, text } from "./fields.ts";

export const serviceRequestSchema = Type.Union([
  closed({ id, request: Type.Literal("fence"), node: id, action: literals("off", "on", "reboot"), who: text }),
  /** An operator confirms that the node is off, which counts as a fence. Refused for a member. */
  closed({ id, request: Type.Literal("fence-confirm"), node: id, who: text }),
  /** Clears failures and history, on one node or all, so that the resource is probed again. */
  closed({
    id,
    request: Type.Literal("cleanup"),
    resource: Type.Optional(id),
    node: Type.Optional(id),
    /** `monitor_10000`: the fail counts of other operations remain. */
    operation: Type.Optional(id),
    /** Also forgets the start records. */
    release: onlyTrue,
    who: text,
  }),
  closed({
    id,
    request: Type.Literal("attribute"),
    node: id,
    name: id,
    value: attributeValue,
    dampeningMs: milliseconds,
    /** Adds to the current value atomically. `value` is then ignored. */
    increment: Type.Optional(Type.Integer({ minimum: -INFINITY, maximum: INFINITY })),
    who: text,
  }),
]);

const requestOutcomeWith = <Code extends Type.TSchema>(code: Code) =>
  Type.Union([
    /** `skipped` has the sentences of `text` about what a cleanup has left out. */
    closed({ outcome: Type.Literal("done"), text, skipped: Type.Optional(Type.Array(text)) }),
    closed({ outcome: Type.Literal("refused"), code, reason: text }),
  ]);

/** For the control API, whose clients may stand in for a node and refuse with any code. */
export const requestOutcomeSchema = requestOutcomeWith(id);
export const peerRequestOutcomeSchema = requestOutcomeWith(refusalCode);

export const eventSchema = closed({
  epochMs: milliseconds,
  /** view, standing, transition, operation, fence, recovery, change, disk, plugin, denied, alert, note. */
  kind: id,
  code: id,
  /** One sentence: what happened, to what, and why. */
  text,
  severity: literals("info", "warning", "error"),
  node: Type.Optional(Type.String()),
  resource: Type.Optional(Type.String()),
  resources: Type.Optional(
    Type.Array(Type.String(), { description: "Instead of `resource`, if it is about several." }),
  ),
  plugin: Type.Optional(
    Type.String({ description: "The plugin whose version it is about. Only for the subscribers of that node." }),
  ),
  durationMs: Type.Optional(Type.Number()),
});
