// Minimal JSON schema validator. TypeBox's own would make each agent six times as large.

import type { Static, Type } from "systole/sdk";

type Schema = Parameters<typeof Type.Array>[0];

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Supports objects, arrays, unions, literals and scalars; other schemas match nothing. Unknown members are allowed, for later releases. */
function conforms(schema: unknown, value: unknown): boolean {
  if (!isObject(schema)) return false;
  const { type, anyOf, items, properties, required } = schema;
  if (Array.isArray(anyOf)) return anyOf.some((one) => conforms(one, value));
  if ("const" in schema) return value === schema["const"];
  if (type === "integer") return Number.isInteger(value);
  if (type === "array") return Array.isArray(value) && value.every((one) => conforms(items, one));
  if (type !== "object") return typeof value === type;
  if (!isObject(value) || !isObject(properties)) return false;
  return Object.entries(properties).every(([name, member]) =>
    value[name] === undefined ? !(Array.isArray(required) && required.includes(name)) : conforms(member, value[name]),
  );
}

export function matches<T extends Schema>(schema: T, value: unknown): value is Static<T> {
  return conforms(schema, value);
}

export function parseJson(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}
