// Rebuilds a plugin's parameter schema as TypeBox objects from plain data. Accepts only what the SDK's builders
// produce, bounded in depth and size.

import * as Type from "typebox";
import { isRecord } from "../../kernel/objects.ts";

const MAXIMUM_DEPTH = 5;
const MAXIMUM_PROPERTIES = 256;
const MAXIMUM_PATTERN_LENGTH = 1_000;

/** Allowed keywords besides the structural ones. */
const OPTIONS: Readonly<Record<string, "string" | "number" | "boolean" | "list" | "any">> = {
  title: "string",
  description: "string",
  systole: "string",
  renamedFrom: "list",
  deprecated: "string",
  format: "string",
  pattern: "string",
  default: "any",
  minLength: "number",
  maxLength: "number",
  minimum: "number",
  maximum: "number",
  multipleOf: "number",
  exclusiveMinimum: "number",
  exclusiveMaximum: "number",
  minItems: "number",
  maxItems: "number",
  uniqueItems: "boolean",
  additionalProperties: "boolean",
};
/** The structural keywords. */
const STRUCTURAL_KEYWORDS = new Set(["type", "enum", "const", "anyOf", "items", "properties", "required"]);

type Plain = Readonly<Record<string, unknown>>;

function checkPattern(pattern: string, where: string): void {
  if (pattern.length > MAXIMUM_PATTERN_LENGTH) throw new Error(`${where} has a pattern that is too long`);
  try {
    new RegExp(pattern, "u");
  } catch {
    throw new Error(`${where} has a pattern that is not a regular expression`);
  }
}

function optionsOf(schema: Plain, where: string): Record<string, unknown> {
  const options: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(schema)) {
    if (STRUCTURAL_KEYWORDS.has(name)) continue;
    const wanted = Object.hasOwn(OPTIONS, name) ? OPTIONS[name] : undefined;
    if (wanted === undefined) throw new Error(`${where} has ${name}, which the SDK does not support`);
    const type = Array.isArray(value) && value.every((one) => typeof one === "string") ? "list" : typeof value;
    if (wanted !== "any" && type !== wanted) throw new Error(`${where}.${name} must be a ${wanted}`);
    options[name] = value;
  }
  if (typeof options["pattern"] === "string") checkPattern(options["pattern"], where);
  return options;
}

function listOf(schema: Plain, name: string, where: string): readonly unknown[] {
  const list = schema[name];
  if (!Array.isArray(list) || list.length === 0 || list.length > MAXIMUM_PROPERTIES)
    throw new Error(`${where}.${name} must be a list of 1 to ${MAXIMUM_PROPERTIES}`);
  return list;
}

function constant(value: unknown, where: string): string | number | boolean {
  if (typeof value === "string" || typeof value === "number" || typeof value === "boolean") return value;
  throw new Error(`${where} allows a value that is not a string, number or boolean`);
}

function property(schema: unknown, where: string, depth: number): Type.TSchema {
  if (!isRecord(schema) || depth > MAXIMUM_DEPTH) throw new Error(`${where} is not a schema`);
  const options = optionsOf(schema, where);

  if ("enum" in schema)
    return Type.Enum(
      listOf(schema, "enum", where).map((one) => String(constant(one, where))),
      options,
    );
  if ("const" in schema) return Type.Literal(constant(schema["const"], where), options);
  if ("anyOf" in schema) {
    const choices = listOf(schema, "anyOf", where).map((one, index) => property(one, `${where}.${index}`, depth + 1));
    return Type.Union(choices, options);
  }

  switch (schema["type"]) {
    case "string":
      return Type.String(options);
    case "integer":
      return Type.Integer(options);
    case "number":
      return Type.Number(options);
    case "boolean":
      return Type.Boolean(options);
    case "array":
      return Type.Array(property(schema["items"], `${where}.items`, depth + 1), options);
    case "object":
      return objectSchema(schema, where, depth);
    default:
      throw new Error(`${where} has a type that is not supported for parameters`);
  }
}

function objectSchema(schema: Plain, where: string, depth: number): Type.TObject {
  const properties = schema["properties"] ?? {};
  const required = schema["required"] ?? [];
  if (!isRecord(properties) || !Array.isArray(required) || Object.keys(properties).length > MAXIMUM_PROPERTIES)
    throw new Error(`${where} must have up to ${MAXIMUM_PROPERTIES} properties`);
  const rebuilt = Object.entries(properties).map(([name, member]): [string, Type.TSchema] => {
    if (name === "__proto__") throw new Error(`${where} has a parameter with a reserved name`);
    const one = property(member, `${where}.${name}`, depth + 1);
    return [name, required.includes(name) ? one : Type.Optional(one)];
  });
  return Type.Object(Object.fromEntries(rebuilt), optionsOf(schema, where));
}

/** Rebuilds the schema from untrusted data. Throws an error whose message is a clause. */
export function rebuildParameters(schema: unknown): Type.TObject {
  if (!isRecord(schema) || schema["type"] !== "object") throw new Error("parameters must be a Type.Object({ ... })");
  return objectSchema(schema, "parameters", 0);
}
