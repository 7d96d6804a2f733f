// Codec of the datagrams between network threads.

import type { Datagram } from "../kernel/membership/datagram.ts";
import { type Codec, createCodec } from "./codec.ts";
import { datagramSchemas } from "./peer/datagram.ts";
import { configuredSchema, copySchema, type RosterDatagram, removedSchema } from "./peer/roster-announcement.ts";

/** The largest datagram lists the members of a view. */
const BOUNDS = { maxBytes: 65_507, maxDepth: 6, maxItems: 16_384 } as const;

export function createDatagramCodec(): Codec<Datagram | RosterDatagram> {
  const schemas = [...datagramSchemas, configuredSchema, removedSchema, copySchema];
  return createCodec<Datagram | RosterDatagram>(schemas, BOUNDS);
}
