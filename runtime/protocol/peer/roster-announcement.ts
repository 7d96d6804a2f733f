// Datagrams about the roster, for nodes outside of the sender's view. The kernel does not see them.

import type { Static } from "typebox";
import * as Type from "typebox";
import { nodeEntrySchema } from "../../model/node-list.ts";
import { count, incarnation } from "./kernel.ts";

const closed = { additionalProperties: false } as const;
const place = Type.Integer({ minimum: 0, maximum: 64 });

/** One node of the list: number `index` of `of`. `version` is that of the roster, since feature level 5. */
export const configuredSchema = Type.Object(
  {
    type: Type.Literal("configured"),
    incarnation,
    index: place,
    of: place,
    node: nodeEntrySchema,
    version: Type.Optional(count),
  },
  closed,
);

/** The incarnation `of` of the receiver runs although the node was removed. `version`: of the roster of a sender without quorum. Since feature level 5. */
export const removedSchema = Type.Object(
  { type: Type.Literal("removed"), incarnation, of: incarnation, version: Type.Optional(count) },
  closed,
);

export type Configured = Static<typeof configuredSchema>;
export type RosterDatagram = Configured | Static<typeof removedSchema>;
