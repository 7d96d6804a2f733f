// Schemas of the datagrams between network threads. The types in runtime/kernel/membership/datagram.ts document them.

import type { Static } from "typebox";
import * as Type from "typebox";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { Datagram } from "../../kernel/membership/datagram.ts";
import { count, departureSchema, incarnation, nodeId, viewId, viewSchema, votesSchema } from "./kernel.ts";
import type { Proven, Same } from "./type-equality.ts";

const closed = { additionalProperties: false } as const;

/** Largest message fragment in one datagram; UDP over IPv4 allows 65,507 bytes. */
const MAX_FRAGMENT_BYTES = 65_000;

/** Maximum number of selective acknowledgements. */
const MAX_ACKNOWLEDGED_AFTER_GAP = 1024;

const reachableNodeSchema = Type.Object({ id: nodeId, incarnation }, closed);
const reachable = Type.Array(reachableNodeSchema, { maxItems: MESSAGE_LIMITS.nodes });
const backendState = Type.Optional(
  Type.Object(
    {
      ring: Type.String({ maxLength: MESSAGE_LIMITS.idCharacters }),
      quorate: Type.Boolean(),
      votes: Type.Optional(votesSchema),
    },
    closed,
  ),
);
const bytes = Type.Refine(
  Type.Unsafe<Uint8Array>({}),
  (value) => value instanceof Uint8Array && value.length <= MAX_FRAGMENT_BYTES,
);

export const datagramSchemas = [
  Type.Object(
    {
      type: Type.Literal("heartbeat"),
      incarnation,
      sequence: count,
      heard: reachable,
      view: viewId,
      promised: count,
      featureLevel: count,
      word: backendState,
    },
    closed,
  ),
  Type.Object({ type: Type.Literal("propose"), incarnation, id: viewId, members: reachable }, closed),
  Type.Object(
    {
      type: Type.Literal("accept"),
      incarnation,
      id: viewId,
      chain: Type.Object({ primaryNumber: count, seniority: count }, closed),
      featureLevel: count,
      departures: Type.Array(departureSchema, { maxItems: MESSAGE_LIMITS.departures }),
      word: backendState,
    },
    closed,
  ),
  Type.Object({ type: Type.Literal("refuse"), incarnation, id: viewId, promised: count }, closed),
  Type.Object({ type: Type.Literal("install"), incarnation, view: viewSchema }, closed),
  Type.Object({ type: Type.Literal("hail"), incarnation }, closed),
  Type.Object({ type: Type.Literal("leave"), incarnation }, closed),
  Type.Object(
    {
      type: Type.Literal("fragment"),
      incarnation,
      to: incarnation,
      stream: count,
      sequence: count,
      last: Type.Boolean(),
      bytes,
    },
    closed,
  ),
  Type.Object(
    {
      type: Type.Literal("acknowledge"),
      incarnation,
      to: incarnation,
      stream: count,
      upTo: count,
      also: Type.Array(count, { maxItems: MAX_ACKNOWLEDGED_AFTER_GAP }),
    },
    closed,
  ),
  Type.Object({ type: Type.Literal("vouch-request"), incarnation, view: viewId, askedMs: count }, closed),
  Type.Object({ type: Type.Literal("vouch"), incarnation, to: incarnation, view: viewId, askedMs: count }, closed),
] as const;

/** Compile-time proof that the schemas match the types. */
export type DatagramProofs = [Proven<Same<Static<(typeof datagramSchemas)[number]>, Datagram>>];
