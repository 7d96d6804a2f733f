// Schemas of the datagrams between network threads. The types in runtime/kernel/membership/datagram.ts document them.

import type { Static } from "typebox";
import * as Type from "typebox";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { Datagram } from "../../kernel/membership/datagram.ts";
import { closed } from "../../model/values/schema.ts";
import { count, incarnation, message } from "../../services/wire/fields.ts";
import { departureSchema, nodeIncarnation, viewId, viewSchema, votesSchema } from "./kernel.ts";
import type { Proven, Same } from "./type-equality.ts";

/** Largest message fragment in one datagram; UDP over IPv4 allows 65,507 bytes. */
const MAX_FRAGMENT_BYTES = 65_000;

/** Maximum number of selective acknowledgements. */
const MAX_ACKNOWLEDGED_AFTER_GAP = 1024;

const reachable = Type.Array(nodeIncarnation, { maxItems: MESSAGE_LIMITS.nodes });
const backendState = Type.Optional(
  closed({
    ring: Type.String({ maxLength: MESSAGE_LIMITS.idCharacters }),
    quorate: Type.Boolean(),
    votes: Type.Optional(votesSchema),
  }),
);
const bytes = Type.Refine(
  Type.Unsafe<Uint8Array>({}),
  (value) => value instanceof Uint8Array && value.length <= MAX_FRAGMENT_BYTES,
);

export const datagramSchemas = [
  message("heartbeat", {
    incarnation,
    sequence: count,
    heard: reachable,
    view: viewId,
    promised: count,
    featureLevel: count,
    word: backendState,
  }),
  message("propose", { incarnation, id: viewId, members: reachable }),
  message("accept", {
    incarnation,
    id: viewId,
    chain: closed({ primaryNumber: count, seniority: count }),
    featureLevel: count,
    departures: Type.Array(departureSchema, { maxItems: MESSAGE_LIMITS.departures }),
    word: backendState,
  }),
  message("refuse", { incarnation, id: viewId, promised: count }),
  message("install", { incarnation, view: viewSchema }),
  message("hail", { incarnation }),
  message("leave", { incarnation }),
  message("fragment", {
    incarnation,
    to: incarnation,
    stream: count,
    sequence: count,
    last: Type.Boolean(),
    bytes,
  }),
  message("acknowledge", {
    incarnation,
    to: incarnation,
    stream: count,
    upTo: count,
    also: Type.Array(count, { maxItems: MAX_ACKNOWLEDGED_AFTER_GAP }),
  }),
  message("vouch-request", { incarnation, view: viewId, askedMs: count }),
  message("vouch", { incarnation, to: incarnation, view: viewId, askedMs: count }),
] as const;

/** Compile-time proof that the schemas match the types. */
export type DatagramProofs = [Proven<Same<Static<(typeof datagramSchemas)[number]>, Datagram>>];
