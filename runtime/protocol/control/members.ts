// Control API methods for membership, the cluster key, and the keys of remote and guest nodes. None returns a key.

import * as Type from "typebox";
import { nodeListSchema } from "../../model/node-list.ts";
import { quorumModeSchema } from "../../model/records/quorum.ts";
import { closed } from "../../model/values/schema.ts";
import { count, text as peerText } from "../../services/wire/fields.ts";
import { secretNameSchema } from "../peer/secrets.ts";
import { arbiterSettingSchema } from "../peer/settings.ts";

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

const invitationMsSchema = Type.Integer({ minimum: 1_000, maximum: MAX_INVITATION_MS });
const invitationSchema = closed({ token: Type.String(), untilEpochMs: Type.Number() });

const changedNodes = { nodes: Type.Array(Type.String()), absent: Type.Array(Type.String()) };

export const MEMBER_METHODS = {
  /** Lists all nodes. `here` is true for a current member. */
  "member-list": {
    params: closed({}),
    result: closed({ nodes: Type.Array(closed({ ...listedNode, votes: count, here: Type.Boolean() })) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  /** Adds a node. Every member updates its node list at once; the nodes in `absent` do when they rejoin. */
  "member-add": {
    params: closed({ who: text, node: newNodeSchema }),
    result: closed({ id: count, ...changedNodes }),
    access: { role: "change", acl: "writes-all" },
  },
  /** Issues a token with which new machines can join until it expires. Revokes the previous token. */
  invite: {
    params: closed({ who: text, forMs: invitationMsSchema }),
    result: invitationSchema,
    // A joining node receives the cluster key.
    access: { role: "change", acl: "writes-all" },
  },
  /** Changes the addresses of nodes. Those in `pending` change when the offline nodes in `awaited` are back. */
  "member-address": {
    params: closed({
      who: text,
      nodes: Type.Array(closed({ name: id, links: newNodeSchema.properties.links }), { minItems: 1 }),
    }),
    result: closed({ ...changedNodes, pending: Type.Array(Type.String()), awaited: Type.Array(Type.String()) }),
    access: { role: "change", acl: "writes-all" },
  },
  /** Shuts out the machine of a node that is down, and issues a token with which a new one takes its place. */
  "member-replace": {
    params: closed({ who: text, node: id, forMs: invitationMsSchema }),
    result: invitationSchema,
    access: { role: "change", acl: "writes-all" },
  },
  /** Removes a stopped node. */
  "member-remove": {
    params: closed({ who: text, node: id }),
    result: closed(changedNodes),
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Changes the quorum mode, and responds when it is in effect. The nodes in `absent` follow when they rejoin. `arbiter`
   * defaults to that of this node's file. `force`: the unfenced mode takes any resource. `plan`: only the checks run.
   */
  "quorum-mode": {
    params: closed({
      who: text,
      mode: quorumModeSchema,
      arbiter: Type.Optional(arbiterSettingSchema),
      force: Type.Optional(Type.Boolean()),
      plan: Type.Optional(Type.Boolean()),
    }),
    result: closed({ absent: changedNodes.absent }),
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Rotates the cluster key. With `fingerprint`, uses the key file that each node already has beside the current one.
   */
  "key-change": {
    params: closed({ who: text, fingerprint: Type.Optional(Type.String({ pattern: "^[0-9a-f]{12}$" })) }),
    result: closed({ fingerprint: Type.String(), nodes: Type.Array(Type.String()) }),
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Issues a token with which the machine of a configured remote or guest node gets a key of its own, or replaces it.
   * Revokes the node's previous token. The connection of a remote node without a key is disabled until the machine has
   * joined.
   */
  "remote-invite": {
    params: closed({ who: peerText, node: secretNameSchema, forMs: invitationMsSchema }),
    result: invitationSchema,
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Erases the key and the invitation of a remote or guest node. Fails with `needed` unless the node is known to run
   * nothing.
   */
  "remote-revoke": {
    params: closed({ who: peerText, node: secretNameSchema }),
    result: closed({ changed: Type.Boolean() }),
    access: { role: "change", acl: "writes-all" },
  },
} as const;
