// The schemas of all that a node sends to a client, by name: the kinds of lines, and the result of each method.

import type { Static, TSchema } from "typebox";
import { API, type Hello, helloSchema, type Push, pushSchema, replyLineSchema } from "../../protocol/control/schema.ts";

export interface Lines {
  readonly hello: Hello;
  readonly push: Push;
  readonly reply: Static<typeof replyLineSchema>;
}

export const RESPONSE_SCHEMAS: ReadonlyMap<string, TSchema> = new Map<string, TSchema>([
  ["hello", helloSchema],
  ["push", pushSchema],
  ["reply", replyLineSchema],
  ...Object.entries(API).map(([method, { result }]) => [method, result] as const),
]);
