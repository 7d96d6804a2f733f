// Schemas of a request for the output of services, and of its result. A request names resources, never files.

import * as Type from "typebox";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { closed } from "../../model/values/schema.ts";
import { count } from "../../services/wire/fields.ts";

export const OUTPUT_LIMITS = {
  /** Resources in a request, and instances in a result. */
  instances: 64,
  lines: 10_000,
  waitMs: 5_000,
} as const;

const instance = Type.String({ minLength: 1, maxLength: CIB_LIMITS.idCharacters });
const cursor = closed({ file: Type.String({ maxLength: 64 }), position: count });

export const outputQuerySchema = closed({
  resources: Type.Array(instance, {
    maxItems: OUTPUT_LIMITS.instances,
    description: "Primitives, or instances such as db:0.",
  }),
  lines: Type.Integer({
    minimum: 0,
    maximum: OUTPUT_LIMITS.lines,
    description: "An instance without a cursor is read from this many lines before its end.",
  }),
  cursors: Type.Array(closed({ instance, cursor }), { maxItems: OUTPUT_LIMITS.instances }),
  waitMs: Type.Optional(
    Type.Integer({
      minimum: 0,
      maximum: OUTPUT_LIMITS.waitMs,
      description: "For a follower: how long to wait for new lines. A line that is still being written is held back.",
    }),
  ),
});

export const outputsSchema = Type.Array(
  Type.Union([
    closed({
      instance,
      lines: Type.Array(Type.String()),
      cursor,
      hasMore: Type.Boolean(),
      skippedBytes: count,
      writtenEpochMs: Type.Number(),
    }),
    closed({ instance, problem: Type.String() }),
  ]),
  { maxItems: OUTPUT_LIMITS.instances },
);
