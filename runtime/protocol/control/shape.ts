// What one release knows of an answer, and how to narrow a newer answer to it. The server narrows for old clients, which check
// answers strictly (released.ts), and a client narrows the answers of a newer node.

import { isRecord } from "../../kernel/objects.ts";

/** The shape of an array is that of its items. `undefined` stands for a value that is taken as it is. */
export type Shape =
  | { readonly type: "object"; readonly members: ReadonlyMap<string, Shape | undefined>; readonly isClosed: boolean }
  | { readonly type: "enum"; readonly values: readonly string[] }
  | { readonly type: "union"; readonly variants: readonly Shape[] };

type Members = Readonly<Record<string, Shape | undefined>>;

/** An object with exactly these members. `plain` lists those that have no shape, separated by spaces. */
export function closed(plain: string, shaped: Members = {}): Shape {
  const names = plain.split(" ").filter((name) => name !== "");
  const members = new Map([...names.map((name) => [name, undefined] as const), ...Object.entries(shaped)]);
  return { type: "object", members, isClosed: true };
}

/** An object that may have more members. */
export function open(shaped: Members): Shape {
  return { type: "object", members: new Map(Object.entries(shaped)), isClosed: false };
}

export function oneOf(...values: readonly string[]): Shape {
  return { type: "enum", values };
}

/** Objects that are told apart by a member with one value. */
export function either(...variants: readonly Shape[]): Shape {
  return { type: "union", variants };
}

/**
 * What replaces an unknown enum value, by the name of its member. Only members that merely describe are listed: a client must never
 * guess an outcome or the state of a node.
 */
const FALLBACKS: Readonly<Record<string, string>> = {
  account: "unaccounted",
  cause: "silent",
  kind: "unknown",
  origin: "configured",
  power: "unknown",
  severity: "warning",
  step: "waiting",
  topic: "cluster",
  trust: "not sandboxed",
};

/** The value without members that the shape lacks, and with fallbacks for enum values that it lacks. */
export function narrow(shape: Shape | undefined, value: unknown, member = ""): unknown {
  if (shape === undefined) return value;
  if (Array.isArray(value)) return value.map((item) => narrow(shape, item, member));
  if (shape.type === "union") return narrow(variantOf(shape, value), value, member);
  if (shape.type === "enum") {
    const fallback = FALLBACKS[member];
    const isUnknown = typeof value === "string" && !shape.values.includes(value);
    return isUnknown && fallback !== undefined && shape.values.includes(fallback) ? fallback : value;
  }
  if (!isRecord(value)) return value;
  const known = Object.entries(value).filter(([name]) => !shape.isClosed || shape.members.has(name));
  return Object.fromEntries(known.map(([name, inner]) => [name, narrow(shape.members.get(name), inner, name)]));
}

/** The variant of a union that the value is; undefined when it is none of them. */
export function variantOf(union: Shape, value: unknown): Shape | undefined {
  if (union.type !== "union" || !isRecord(value)) return undefined;
  const contradicts = ([name, shape]: [string, Shape | undefined]): boolean =>
    shape?.type === "enum" && shape.values.length === 1 && shape.values[0] !== value[name];
  return union.variants.find((variant) => variant.type === "object" && ![...variant.members].some(contradicts));
}

/** The shape of a JSON schema. */
export function shapeOf(schema: unknown): Shape | undefined {
  if (!isRecord(schema)) return undefined;
  const { items, anyOf, properties, additionalProperties } = schema;
  if (items !== undefined) return shapeOf(items);
  const values: unknown = schema["enum"] ?? [schema["const"]];
  if (Array.isArray(values) && values.every((value) => typeof value === "string")) return oneOf(...values);
  if (Array.isArray(anyOf)) {
    const variants = anyOf.flatMap((variant) => shapeOf(variant) ?? []);
    if (variants.length < anyOf.length) return undefined;
    const isEnum = variants.every((variant) => variant.type === "enum");
    return isEnum ? oneOf(...variants.flatMap((variant) => variant.values)) : either(...variants);
  }
  if (!isRecord(properties)) return undefined;
  const members = Object.fromEntries(Object.entries(properties).map(([name, inner]) => [name, shapeOf(inner)]));
  return additionalProperties === false ? closed("", members) : open(members);
}
