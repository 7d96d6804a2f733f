// Schema of a query of the event history, from a client or another node.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import type { Infer } from "../../services/wire/fields.ts";

/** Per response. */
export const MAX_EVENTS = 1_000;

const name = Type.String({ maxLength: 1_024 });

/** Selects the latest `limit` events that match all given filters. */
export const eventQuerySchema = closed({
  sinceEpochMs: Type.Number({ minimum: 0 }),
  untilEpochMs: Type.Number({ minimum: 0 }),
  resources: Type.Optional(Type.Array(name, { maxItems: 10_000 })),
  node: Type.Optional(name),
  /** Case-insensitive substring. */
  text: Type.Optional(name),
  code: Type.Optional(name),
  limit: Type.Integer({ minimum: 1, maximum: MAX_EVENTS }),
});
export type EventQuery = Infer<typeof eventQuerySchema>;
