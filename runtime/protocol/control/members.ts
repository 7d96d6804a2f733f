// The requests that change which machines belong to the cluster, and its key.

import * as Type from "typebox";
import { nodeListSchema } from "../../model/node-list.ts";

const closed = { additionalProperties: false } as const;
const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const text = Type.String({ maxLength: 4_096 });
const id = Type.String({ maxLength: 1_024 });

const listedNode = nodeListSchema.items.properties;
const listedLink = listedNode.links.items.properties;

/** A node that is to be added. Without an id it gets the next free one, without a port that of the others. */
const newNodeSchema = Type.Object(
  {
    ...listedNode,
    id: Type.Optional(listedNode.id),
    links: Type.Array(Type.Object({ ...listedLink, port: Type.Optional(listedLink.port) }, closed), { minItems: 1 }),
  },
  closed,
);

/** A token is for the time in which machines are set up. */
export const MAX_INVITATION_MS = 24 * 60 * 60_000;

const changedNodes = { nodes: Type.Array(Type.String()), absent: Type.Array(Type.String()) };

export const MEMBER_METHODS = {
  /** All nodes, as in the file of this one. `here`: it is a member now. */
  "member-list": {
    params: Type.Object({}, closed),
    result: Type.Object(
      { nodes: Type.Array(Type.Object({ ...listedNode, votes: count, here: Type.Boolean() }, closed)) },
      closed,
    ),
  },
  /** Adds a node to the cluster; every member takes the new list of nodes at once. `absent`: who is not here, and gets it when it comes. */
  "member-add": {
    params: Type.Object({ who: text, node: newNodeSchema }, closed),
    result: Type.Object({ id: count, ...changedNodes }, closed),
  },
  /** Lets new machines join with the token, until it runs out. The one before counts no more. */
  invite: {
    params: Type.Object({ who: text, forMs: Type.Integer({ minimum: 1_000, maximum: MAX_INVITATION_MS }) }, closed),
    result: Type.Object({ token: Type.String(), untilEpochMs: Type.Number() }, closed),
  },
  /** Takes a node that has stopped out of the cluster. */
  "member-remove": {
    params: Type.Object({ who: text, node: id }, closed),
    result: Type.Object(changedNodes, closed),
  },
  /** Gives every node a new key, or the one with this fingerprint, whose file each has beside the present one. */
  "key-change": {
    params: Type.Object({ who: text, fingerprint: Type.Optional(Type.String({ pattern: "^[0-9a-f]{12}$" })) }, closed),
    result: Type.Object({ fingerprint: Type.String(), nodes: Type.Array(Type.String()) }, closed),
  },
} as const;
