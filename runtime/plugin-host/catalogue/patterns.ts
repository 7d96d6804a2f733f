// Protects the node from catastrophic backtracking in a plugin's parameter patterns, by matching them with
// bounded-pattern.ts.

import { Refine, type TSchema } from "typebox";
import { memoize } from "../../kernel/objects.ts";
import { boundedPattern, StepLimitExceeded } from "./bounded-pattern.ts";

function mapped(value: unknown): unknown {
  return typeof value === "object" && value !== null ? withBoundedPatterns(value) : value;
}

/** An equivalent schema whose patterns always terminate quickly. */
export const withBoundedPatterns = memoize(build);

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
      if (!(error instanceof StepLimitExceeded)) throw error;
      return `cannot be compared with the pattern ${JSON.stringify(pattern)}: that takes too many steps`;
    }
  };
  return Refine(plain, (value) => objection(value) === "", objection);
}
