// Schemas of the datagrams that tell nodes outside the sender's view about the roster, the list of the cluster's nodes.
// The kernel does not see them.

import type { Static } from "typebox";
import * as Type from "typebox";
import { nodeEntrySchema } from "../../model/node-list.ts";
import { count, incarnation, message } from "../../services/wire/fields.ts";

const place = Type.Integer({ minimum: 0, maximum: 64 });
/** The era counts the recoveries and restores of the configuration. Omitted if 0. */
const era = Type.Optional(count);

/** Entry `index` of a node list with `of` entries. `version` is the roster's, or 0 without one. */
export const configuredSchema = message("configured", {
  incarnation,
  index: place,
  of: place,
  node: nodeEntrySchema,
  version: count,
  era,
  pending: Type.Optional(nodeEntrySchema.properties.links),
  generation: Type.Optional(count),
});

/**
 * Tells incarnation `of` of the receiver that its node was removed. A sender without quorum adds its roster `version`.
 */
export const removedSchema = message("removed", {
  incarnation,
  of: incarnation,
  version: Type.Optional(count),
  era,
});

/**
 * Tells incarnation `of` of the receiver that an earlier one is still heard (node/network/copies.ts). `isProven`: for
 * so long that the two run on different machines.
 */
export const copySchema = message("copy", { incarnation, of: incarnation, isProven: Type.Boolean() });

export type CopyNotice = Static<typeof copySchema>;
export type Configured = Static<typeof configuredSchema>;
export type RosterDatagram = Configured | Static<typeof removedSchema> | CopyNotice;
