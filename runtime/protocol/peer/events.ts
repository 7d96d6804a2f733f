// What nodes ask one another about what happened. Kernel and services do not hear of it.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { ClusterEvent } from "../../services/messages.ts";
import { eventSchema } from "./services.ts";
import type { Proven, Same } from "./type-equality.ts";

/** More events than these are never given at once. */
export const MAX_EVENTS = 1_000;

/** Which events are meant. The latest of them are given. */
export interface EventQuestion {
  readonly sinceEpochMs: number;
  readonly untilEpochMs: number;
  /** Only of these; of all when absent. */
  readonly resources?: readonly string[];
  /** Only about this node. */
  readonly node?: string;
  /** Only with these words in their text, in small or capital letters. */
  readonly text?: string;
  readonly limit: number;
}

export type EventMessage =
  | { readonly type: "events-wanted"; readonly request: number; readonly question: EventQuestion }
  | { readonly type: "events-given"; readonly request: number; readonly events: readonly ClusterEvent[] };

const closed = { additionalProperties: false } as const;
const request = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });
const name = Type.String({ maxLength: 1_024 });

/** The question as data of other nodes, and of clients. */
export const eventQuestionSchema = Type.Object(
  {
    sinceEpochMs: Type.Number({ minimum: 0 }),
    untilEpochMs: Type.Number({ minimum: 0 }),
    resources: Type.Optional(Type.Array(name, { maxItems: 10_000 })),
    node: Type.Optional(name),
    text: Type.Optional(name),
    limit: Type.Integer({ minimum: 1, maximum: MAX_EVENTS }),
  },
  closed,
);

export const eventMessageSchemas = [
  Type.Object({ type: Type.Literal("events-wanted"), request, question: eventQuestionSchema }, closed),
  Type.Object(
    { type: Type.Literal("events-given"), request, events: Type.Array(eventSchema, { maxItems: MAX_EVENTS }) },
    closed,
  ),
] as const;

/** The compiler's word that the schemas above say what the types say. */
export type EventProofs = [Proven<Same<Static<(typeof eventMessageSchemas)[number]>, EventMessage>>];
