// Schemas for the arguments of the library's operations. An operation receives them as members of a `Binder`, and
// composes its signature from them.

import * as Type from "typebox";
import { quorumModeSchema } from "../../model/records/quorum.ts";

export const optional = Type.Optional;
export const text = Type.String();
export const texts = Type.Array(text);
/** For a list whose absence means "all". */
export const someTexts = Type.Array(text, { minItems: 1 });
export const textOrUndefined = Type.Union([text, Type.Undefined()]);
export const oneOf = Type.Enum;
export const integer = Type.Integer;
export const number = Type.Number();
export const flag = Type.Boolean();
export const callback = Type.Function([], Type.Unknown());
export const signal = Type.Unsafe<AbortSignal>({ type: "object", required: ["aborted"] });

/** Accepts only plain objects. An object schema alone would take a Promise (a forgotten `await`) or a Map for `{}`. */
function plain<S extends Type.TSchema>(schema: S) {
  const isPlain = (value: unknown): boolean => Object.prototype.toString.call(value) === "[object Object]";
  return Type.Refine(schema, isPlain, () => "must be a plain object");
}

/** An object with no other members than these. Those that are not `required` may be absent or undefined. */
function closed<P extends Type.TProperties>(members: P, required: readonly (keyof P)[] = []) {
  return plain(Type.Object(members, { additionalProperties: false, required }));
}

export function options<P extends Type.TProperties>(members: P) {
  return optional(closed(members));
}

/**
 * Like `closed`, but no member may be explicitly undefined: a caller's unset variable would widen a selection, or turn
 * a move into a ban.
 */
export function strict<P extends Type.TProperties>(members: P) {
  return Type.Refine(
    closed(members),
    (value) => !Object.values(value).some((member) => member === undefined),
    () => "must not have an undefined member",
  );
}

export const selector = Type.Union([
  strict({ ids: texts, all: Type.Literal(true), node: text, type: text, tag: text }),
  text,
]);
const record = plain(Type.Record(text, text));
const pairs = Type.Union([record, Type.Array(Type.Tuple([text, text]))]);
const operations = Type.Array(closed({ name: text, options: record }, ["name", "options"]));
export const group = closed({ id: text, before: text, after: text }, ["id"]);
const monitor = Type.Union([Type.String({ minLength: 1 }), Type.Literal(false)]);
const definition = { parameters: pairs, meta: pairs, monitor, force: flag };
const placement = { group, clone: Type.Enum(["clone", "promotable"]), disabled: flag, on: someTexts };
export const creation = closed({ id: text, agent: text, ifMissing: flag, operations, ...definition, ...placement }, [
  "id",
  "agent",
]);
export const update = closed({
  ...definition,
  operations: closed({ remove: operations, set: operations, add: operations }),
});
export const deletion = options({ force: flag, stopFirst: flag });
export const ifMissing = options({ ifMissing: flag });
export const force = options({ force: flag });
export const quorumMode = quorumModeSchema;
const arbiter = closed({ plugin: text, parameters: record }, ["plugin", "parameters"]);
export const modeOptions = options({ arbiter, force: flag, plan: flag });
export const previewing = { onProgress: callback, forceSwitchover: flag };
export const applying = {
  ...previewing,
  signal,
  timeoutMs: number,
  reason: text,
  acceptLoss: flag,
  confirm: callback,
  onDanger: callback,
};
export const fencing = { confirmNode: callback, onDanger: callback, signal };
export const plugin = { ...applying, kind: text, approve: callback, without: texts, allowOlderNodes: flag };
export const action = closed({ node: text, timeout: text, confirm: callback, signal }, ["timeout"]);
const bytes = Type.Unsafe<Uint8Array>({ type: "object", required: ["byteLength"] });
export const fileInputs = Type.Array(
  closed({ path: text, content: Type.Union([text, bytes]), owner: text, mode: text, private: flag }, [
    "path",
    "content",
  ]),
  { minItems: 1 },
);
