// Control API methods for membership and cluster key changes.

import * as Type from "typebox";
import { nodeListSchema } from "../../model/node-list.ts";

const closed = { additionalProperties: false } as const;
const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const text = Type.String({ maxLength: 4_096 });
const id = Type.String({ maxLength: 1_024 });

const listedNode = nodeListSchema.items.properties;
const listedLink = listedNode.links.items.properties;

/** The id defaults to the next free one, and the port to that of the other nodes. */
const newNodeSchema = Type.Object(
  {
    ...listedNode,
    id: Type.Optional(listedNode.id),
    links: Type.Array(Type.Object({ ...listedLink, port: Type.Optional(listedLink.port) }, closed), { minItems: 1 }),
  },
  closed,
);

/** Long enough to set up the machines. */
export const MAX_INVITATION_MS = 24 * 60 * 60_000;

export const invitationMsSchema = Type.Integer({ minimum: 1_000, maximum: MAX_INVITATION_MS });
export const invitationSchema = Type.Object({ token: Type.String(), untilEpochMs: Type.Number() }, closed);

const changedNodes = { nodes: Type.Array(Type.String()), absent: Type.Array(Type.String()) };

export const MEMBER_METHODS = {
  /** Lists all nodes. `here` is true for a current member. */
  "member-list": {
    params: Type.Object({}, closed),
    result: Type.Object(
      { nodes: Type.Array(Type.Object({ ...listedNode, votes: count, here: Type.Boolean() }, closed)) },
      closed,
    ),
  },
  /** Adds a node. Every member updates its node list at once; the nodes in `absent` do when they rejoin. */
  "member-add": {
    params: Type.Object({ who: text, node: newNodeSchema }, closed),
    result: Type.Object({ id: count, ...changedNodes }, closed),
  },
  /** Issues a token with which new machines can join until it expires. Revokes the previous token. */
  invite: {
    params: Type.Object({ who: text, forMs: invitationMsSchema }, closed),
    result: invitationSchema,
  },
  /** Changes the addresses of nodes. Those in `pending` change when the offline nodes in `awaited` are back. */
  "member-address": {
    params: Type.Object(
      {
        who: text,
        nodes: Type.Array(Type.Object({ name: id, links: newNodeSchema.properties.links }, closed), { minItems: 1 }),
      },
      closed,
    ),
    result: Type.Object(
      { ...changedNodes, pending: Type.Array(Type.String()), awaited: Type.Array(Type.String()) },
      closed,
    ),
  },
  /** Shuts out the machine of a node that is down, and issues a token with which a new one takes its place. */
  "member-replace": {
    params: Type.Object({ who: text, node: id, forMs: invitationMsSchema }, closed),
    result: invitationSchema,
  },
  /** Removes a stopped node. */
  "member-remove": {
    params: Type.Object({ who: text, node: id }, closed),
    result: Type.Object(changedNodes, closed),
  },
  /**
   * Rotates the cluster key. With `fingerprint`, uses the key file that each node already has beside the current one.
   */
  "key-change": {
    params: Type.Object({ who: text, fingerprint: Type.Optional(Type.String({ pattern: "^[0-9a-f]{12}$" })) }, closed),
    result: Type.Object({ fingerprint: Type.String(), nodes: Type.Array(Type.String()) }, closed),
  },
} as const;
