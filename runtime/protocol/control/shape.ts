// Describes what this release knows of a response, so that a client can narrow the response of a newer node to that.

import { isRecord } from "../../kernel/objects.ts";

/** An array has the shape of its items. `undefined` stands for a value that is passed through. */
export type Shape =
  | { readonly type: "object"; readonly members: ReadonlyMap<string, Shape | undefined>; readonly isClosed: boolean }
  | { readonly type: "enum"; readonly values: readonly string[] }
  | { readonly type: "union"; readonly variants: readonly Shape[] };

type Members = Readonly<Record<string, Shape | undefined>>;

/** An object with exactly these members. */
export function closed(members: Members): Shape {
  return { type: "object", members: new Map(Object.entries(members)), isClosed: true };
}

/** An object that may have more members. */
export function open(members: Members): Shape {
  return { type: "object", members: new Map(Object.entries(members)), isClosed: false };
}

export function oneOf(...values: readonly string[]): Shape {
  return { type: "enum", values };
}

/** A union of objects that is discriminated by a single-valued member. */
export function either(...variants: readonly Shape[]): Shape {
  return { type: "union", variants };
}

/**
 * The fallback for an unknown enum value, by the name of its member. Only descriptive members are listed: a client must
 * never guess an outcome or the state of a node.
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

/** Drops the members that the shape lacks, and replaces unknown enum values by their fallbacks. */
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

/** The variant that matches the value, if any. */
function variantOf(union: Shape, value: unknown): Shape | undefined {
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
  return additionalProperties === false ? closed(members) : open(members);
}
