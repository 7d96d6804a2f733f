// What the roster service exchanges with other nodes and with its host.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { NodeId } from "../../kernel/membership/view.ts";
import { type NodeList, nodeEntrySchema, nodeListSchema } from "../../model/node-list.ts";
import { fingerprintSchema } from "../../model/records/roster.ts";

/** From this feature level on, a node follows the roster. */
export const LEVEL_OF_ROSTER = 5;

const closed = { additionalProperties: false } as const;
const id = Type.String({ minLength: 1, maxLength: 256 });
const who = Type.String({ maxLength: 8_192 });
const entry = nodeEntrySchema.properties;

/** What the files of a node say. */
const filesSchema = Type.Object(
  {
    nodes: nodeListSchema,
    /** The key that it sends with, and the second one that it accepts during a key change. */
    key: fingerprintSchema,
    otherKey: Type.Optional(fingerprintSchema),
  },
  closed,
);

/** From each member to the coordinator: in each view, and after each change of its files. */
export const rosterMessageSchema = Type.Object({ type: Type.Literal("node-files"), files: filesSchema }, closed);

const commandSchema = Type.Union([
  Type.Object(
    {
      command: Type.Literal("add"),
      node: Type.Object({ ...entry, id: Type.Optional(entry.id) }, closed),
      /** Refused unless this invitation is the current one. */
      invitation: Type.Optional(id),
    },
    closed,
  ),
  Type.Object({ command: Type.Literal("remove"), node: Type.String({ maxLength: 1_024 }) }, closed),
  /** Ends every earlier invitation. */
  Type.Object({ command: Type.Literal("invite"), invitation: id }, closed),
  /** The caller then gives the key to each node; the rest follows by itself. Keys never enter the log. */
  Type.Object(
    { command: Type.Literal("change-key"), fingerprint: fingerprintSchema, generated: Type.Boolean() },
    closed,
  ),
  /** Rolls back a key change, unless a node may use the key already. */
  Type.Object({ command: Type.Literal("drop-key"), fingerprint: fingerprintSchema }, closed),
]);

/** Every command is idempotent. It is answered when it is committed; files follow. */
export const rosterRequestSchema = Type.Object(
  { id, request: Type.Literal("roster"), who, command: commandSchema },
  closed,
);

export type NodeFiles = Static<typeof filesSchema>;
export type RosterMessage = Static<typeof rosterMessageSchema>;
export type RosterCommand = Static<typeof commandSchema>;
export type RosterRequest = Static<typeof rosterRequestSchema>;

/** Why a command was not carried out. Nothing was changed. */
export interface Refusal {
  readonly refused: string;
}

/** A list of nodes that one node sends to another outside of its view. Version 0: from a cluster without a roster. */
export interface Announcement {
  readonly version: number;
  readonly nodes: NodeList;
}

/** From the host. Without a first `files`, the service does nothing. */
export type RosterReport =
  | {
      readonly report: "files";
      readonly files: NodeFiles;
      /** False where the backend has its own list of nodes, so that only the files can change ours. */
      readonly takesPeers: boolean;
      /** Why an order was not carried out. */
      readonly problem?: string;
    }
  | { readonly report: "announcement"; readonly announcement: Announcement }
  /** A datagram has come from a node that was removed. */
  | { readonly report: "removed-node-runs"; readonly node: NodeId }
  /** Another node says that this one was removed. Outside of a primary view it adds the version of its roster, which may be outdated. */
  | { readonly report: "removed"; readonly by: NodeId; readonly version?: number };

/** To the host. `use-nodes`, `write-nodes` and `key` are answered by the report `files`. */
export type RosterOrder =
  /** Replaces the list that all parts of the node read, and the peers of the transport. `removed` are only notified of their removal. */
  | { readonly order: "use-nodes"; readonly nodes: NodeList; readonly removed: NodeList }
  /** Rewrites these entries in the configuration file; those that `nodes` lacks are deleted. */
  | { readonly order: "write-nodes"; readonly entries: readonly NodeId[]; readonly nodes: NodeList }
  | { readonly order: "key"; readonly step: "use" | "forget" | "drop"; readonly fingerprint: string }
  | { readonly order: "notify-removed"; readonly node: NodeId; readonly version?: number }
  /** For these nodes, if they are reachable. `toOlder`: also for nodes of earlier releases, which write it to their file unchecked. */
  | {
      readonly order: "announce";
      readonly announcement: Announcement;
      readonly to: readonly NodeId[];
      readonly toOlder: boolean;
    };

export type RosterHostInput = { readonly type: "roster" } & RosterReport;
export type RosterHostEffect = { readonly type: "roster" } & RosterOrder;
