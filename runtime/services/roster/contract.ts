// Messages, commands and host interface of the roster service.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import type { QuorumRules } from "../../kernel/quorum/types.ts";
import { type Links, type NodeList, nodeEntrySchema, nodeListSchema } from "../../model/node-list.ts";
import { quorumModeSchema, quorumRulesSchema } from "../../model/records/quorum.ts";
import { fingerprintSchema } from "../../model/records/roster.ts";
import { closed } from "../../model/values/schema.ts";
import type { Announcement, RemovalNotice } from "./announced.ts";

const id = Type.String({ minLength: 1, maxLength: 256 });
const who = Type.String({ maxLength: 8_192 });
const entry = nodeEntrySchema.properties;

/** A datagram of `node` has come `from` one address and arrived `at` another. */
const routeSchema = closed({ node: entry.id, from: Type.String(), at: Type.String() });

const filesSchema = closed({
  nodes: nodeListSchema,
  quorum: quorumRulesSchema,
  /** The roster's version when this node last had no write of its files pending. */
  rosterVersion: Type.Optional(Type.Integer()),
  /** The sending key, and the second key that is accepted during a key change. */
  key: fingerprintSchema,
  otherKey: Type.Optional(fingerprintSchema),
  /** While an address changes: the routes that work. */
  routes: Type.Optional(Type.Array(routeSchema)),
});

/** Sent to the coordinator in each view, and after each change of the member's files or of the roster. */
export const rosterMessageSchema = closed({ type: Type.Literal("node-files"), files: filesSchema });

const commandSchema = Type.Union([
  closed({
    command: Type.Literal("add"),
    node: closed({ ...entry, id: Type.Optional(entry.id) }),
    /** Refused unless this invitation is the current one. */
    invitation: Type.Optional(id),
  }),
  closed({ command: Type.Literal("remove"), node: Type.String({ maxLength: 1_024 }) }),
  /** Answered once the addresses are recorded as pending. The answer says what they wait for. */
  closed({
    command: Type.Literal("address"),
    nodes: Type.Array(closed({ name: entry.name, links: entry.links })),
  }),
  /** The join of the new machine adds its `links` and its `invitation`. */
  closed({
    command: Type.Literal("replace"),
    node: entry.name,
    links: Type.Optional(entry.links),
    invitation: Type.Optional(id),
  }),
  /** Answered when the request is committed; the steps follow. `force`: the unfenced mode takes any resource. */
  closed({ command: Type.Literal("mode"), mode: quorumModeSchema, force: Type.Optional(Type.Boolean()) }),
  /** Revokes all earlier invitations. */
  closed({ command: Type.Literal("invite"), invitation: id }),
  /** The caller then distributes the key, and the rest is automatic. Keys never enter the log. */
  closed({ command: Type.Literal("change-key"), fingerprint: fingerprintSchema, generated: Type.Boolean() }),
  /** Rolls back a key change, unless a node may already use the key. */
  closed({ command: Type.Literal("drop-key"), fingerprint: fingerprintSchema }),
]);

/** Commands are idempotent and answered on commit; the files follow later. */
export const rosterRequestSchema = closed({ id, request: Type.Literal("roster"), who, command: commandSchema });

export type Route = Static<typeof routeSchema>;
export type NodeFiles = Static<typeof filesSchema>;
export type RosterMessage = Static<typeof rosterMessageSchema>;
export type RosterCommand = Static<typeof commandSchema>;
export type RosterRequest = Static<typeof rosterRequestSchema>;

/** A change for the coordinator to commit. It has no edits if there is nothing to do. */
export interface Decision {
  readonly edits: readonly CibEdit[];
  readonly why: string;
  /** Bookkeeping that is not worth an event. */
  readonly isRoutine?: boolean;
}

export interface Refusal {
  readonly refused: string;
}

/** What the network has to know of a node besides its entry. */
export interface Contact {
  readonly node: NodeId;
  /** Addresses that it uses beside those of its entry. */
  readonly others: readonly Links[];
  /** Machines of an earlier generation are refused. */
  readonly generation?: number;
  /** Where such a machine may run. It is only notified of its replacement. */
  readonly retired?: Links;
}

/** From the host. The service is inactive until the first `files`. */
export type RosterReport =
  | {
      readonly report: "files";
      readonly files: NodeFiles;
      /** False if the backend has its own node list, so that only the files can change ours. */
      readonly takesPeers: boolean;
      /** The order that this answers. */
      readonly order?: RosterOrder["order"];
      /** Why that order failed. */
      readonly problem?: string;
    }
  | { readonly report: "announcement"; readonly announcement: Announcement }
  | { readonly report: "routes"; readonly routes: Route[] }
  /** A datagram has arrived from a removed node, or from a machine that was replaced. */
  | { readonly report: "removed-node-runs"; readonly node: NodeId }
  /**
   * Another node reports that this one was removed. Outside a primary view it adds its roster version, which may be
   * outdated.
   */
  | ({ readonly report: "removed"; readonly by: NodeId } & RemovalNotice);

/** To the host. `use-nodes`, `write-nodes` and `key` are answered by the report `files`. */
export type RosterOrder =
  /** Replaces the node list and the transport's peers. `removed` are only notified of their removal. */
  | {
      readonly order: "use-nodes";
      readonly nodes: NodeList;
      readonly removed: NodeList;
      readonly contacts: readonly Contact[];
    }
  /** Rewrites these entries in the configuration file; those that `nodes` lacks are deleted. */
  | { readonly order: "write-nodes"; readonly entries: readonly NodeId[]; readonly nodes: NodeList }
  /** Rewrites `quorum` in that file, and is answered by `files` too. */
  | { readonly order: "write-quorum"; readonly rules: QuorumRules }
  | { readonly order: "key"; readonly step: "use" | "forget" | "drop"; readonly fingerprint: string }
  | { readonly order: "use-votes"; readonly votes: ReadonlyMap<NodeId, number> }
  | ({ readonly order: "notify-removed"; readonly node: NodeId } & RemovalNotice)
  | { readonly order: "announce"; readonly announcement: Announcement; readonly to: readonly NodeId[] };

export type RosterHostInput = { readonly type: "roster" } & RosterReport;
export type RosterHostEffect = { readonly type: "roster" } & RosterOrder;
