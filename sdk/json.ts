// Parses untrusted JSON and checks its types. TypeBox's own validator would make each plugin six times as large.

import type { Static, TSchema } from "typebox";

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function conforms(schema: unknown, value: unknown): boolean {
  if (!isRecord(schema)) return false;
  const { type, anyOf, enum: values, items, properties, required } = schema;
  if (Array.isArray(anyOf)) return anyOf.some((alternative) => conforms(alternative, value));
  if (Array.isArray(values)) return values.includes(value);
  if ("const" in schema) return value === schema["const"];
  if (type === "null") return value === null;
  if (type === "integer") return Number.isInteger(value);
  if (type === "array") return Array.isArray(value) && value.every((element) => conforms(items, element));
  if (type !== "object") return typeof value === type;
  if (!isRecord(value) || !isRecord(properties)) return false;
  return Object.entries(properties).every(([name, member]) =>
    value[name] === undefined ? !(Array.isArray(required) && required.includes(name)) : conforms(member, value[name]),
  );
}

/**
 * Whether a value has the type of a schema that was built with `Type`. Objects may have further members. Only types are
 * checked, not constraints such as `pattern` or `minimum`.
 */
export function matchesSchema<Schema extends TSchema>(schema: Schema, value: unknown): value is Static<Schema> {
  return conforms(schema, value);
}

/** Parses JSON. Returns undefined for any other text. Check the result with `matchesSchema`. */
export function parseJson(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}
