// The patterns in the schema of a plugin's parameters, made harmless: the pattern is the plugin's, the time is this process's, and a
// regular expression can take longer than a node has. So each is tried in a bounded number of steps (bounded-pattern.ts).

import { Refine, type TSchema } from "typebox";
import { boundedPattern, EndlessPattern } from "./bounded-pattern.ts";

/** Of a schema, what is known of it; schemas live as long as their plugin's manifest. */
const known = new WeakMap<TSchema, TSchema>();

function mapped(value: unknown): unknown {
  return typeof value === "object" && value !== null ? withBoundedPatterns(value) : value;
}

/** The same schema for checking values: each pattern in it comes to an answer, whatever the value is. */
export function withBoundedPatterns(schema: TSchema): TSchema {
  const made = known.get(schema) ?? build(schema);
  known.set(schema, made);
  return made;
}

function build(schema: TSchema): TSchema {
  const { pattern, properties, items, anyOf, ...rest }: Readonly<Record<string, unknown>> = { ...schema };
  const plain: TSchema = {
    ...rest,
    ...(items === undefined ? {} : { items: mapped(items) }),
    ...(Array.isArray(anyOf) ? { anyOf: anyOf.map(mapped) } : {}),
    ...(typeof properties === "object" && properties !== null
      ? { properties: Object.fromEntries(Object.entries(properties).map(([name, one]) => [name, mapped(one)])) }
      : {}),
  };
  if (typeof pattern !== "string") return plain;
  const matches = boundedPattern(pattern);
  const objection = (value: unknown): string => {
    try {
      return typeof value !== "string" || matches(value) ? "" : `must match pattern ${JSON.stringify(pattern)}`;
    } catch (error) {
      if (!(error instanceof EndlessPattern)) throw error;
      return `cannot be compared with the pattern ${JSON.stringify(pattern)}: that takes too many steps`;
    }
  };
  return Refine(plain, (value) => objection(value) === "", objection);
}
