// Control API methods for membership and cluster key changes.

import * as Type from "typebox";
import { nodeListSchema } from "../../model/node-list.ts";
import { closed } from "../../model/values/schema.ts";

const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const text = Type.String({ maxLength: 4_096 });
const id = Type.String({ maxLength: 1_024 });

const listedNode = nodeListSchema.items.properties;
const listedLink = listedNode.links.items.properties;

/** The id defaults to the next free one, and the port to that of the other nodes. */
const newNodeSchema = closed({
  ...listedNode,
  id: Type.Optional(listedNode.id),
  links: Type.Array(closed({ ...listedLink, port: Type.Optional(listedLink.port) }), { minItems: 1 }),
});

/** Long enough to set up the machines. */
export const MAX_INVITATION_MS = 24 * 60 * 60_000;

export const invitationMsSchema = Type.Integer({ minimum: 1_000, maximum: MAX_INVITATION_MS });
export const invitationSchema = closed({ token: Type.String(), untilEpochMs: Type.Number() });

const changedNodes = { nodes: Type.Array(Type.String()), absent: Type.Array(Type.String()) };

export const MEMBER_METHODS = {
  /** Lists all nodes. `here` is true for a current member. */
  "member-list": {
    params: closed({}),
    result: closed({ nodes: Type.Array(closed({ ...listedNode, votes: count, here: Type.Boolean() })) }),
  },
  /** Adds a node. Every member updates its node list at once; the nodes in `absent` do when they rejoin. */
  "member-add": {
    params: closed({ who: text, node: newNodeSchema }),
    result: closed({ id: count, ...changedNodes }),
  },
  /** Issues a token with which new machines can join until it expires. Revokes the previous token. */
  invite: {
    params: closed({ who: text, forMs: invitationMsSchema }),
    result: invitationSchema,
  },
  /** Changes the addresses of nodes. Those in `pending` change when the offline nodes in `awaited` are back. */
  "member-address": {
    params: closed({
      who: text,
      nodes: Type.Array(closed({ name: id, links: newNodeSchema.properties.links }), { minItems: 1 }),
    }),
    result: closed({ ...changedNodes, pending: Type.Array(Type.String()), awaited: Type.Array(Type.String()) }),
  },
  /** Shuts out the machine of a node that is down, and issues a token with which a new one takes its place. */
  "member-replace": {
    params: closed({ who: text, node: id, forMs: invitationMsSchema }),
    result: invitationSchema,
  },
  /** Removes a stopped node. */
  "member-remove": {
    params: closed({ who: text, node: id }),
    result: closed(changedNodes),
  },
  /**
   * Rotates the cluster key. With `fingerprint`, uses the key file that each node already has beside the current one.
   */
  "key-change": {
    params: closed({ who: text, fingerprint: Type.Optional(Type.String({ pattern: "^[0-9a-f]{12}$" })) }),
    result: closed({ fingerprint: Type.String(), nodes: Type.Array(Type.String()) }),
  },
} as const;
