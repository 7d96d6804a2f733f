// Messages between the main thread and the network thread.
// The network thread keeps running while the main thread is busy, so only `confirm` and `report` wait for a reply.

import type { TransportPeer } from "../../../sdk/mod.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "../../kernel/membership/view.ts";
import type { WorkerConfig, WorkerEffect, WorkerInput } from "../../kernel/membership-worker.ts";
import type { WatchdogOrder, WatchdogReport } from "../../kernel/watchdog/types.ts";
import type { PluginLogLine } from "../../plugin-host/contracts.ts";
import type { CrashNotice } from "../../services/messages.ts";
import type { RosterHostInput, RosterOrder } from "../../services/roster/contract.ts";
import type { WatchdogSettings } from "../fencing/watchdog-device.ts";
import type { ClusterKeys } from "./encryption.ts";

/** A node as the network thread knows it. `id` is its name, as in the transport, and `number` is its node id. */
export interface NetworkNode extends TransportPeer {
  readonly number: NodeId;
  /** The sets of addresses that the node uses beside `addresses`. */
  readonly others?: readonly (readonly string[])[];
  /** The addresses of the node's replaced machine, which is only notified of its replacement. */
  readonly retired?: readonly string[];
  /**
   * For a peer, the lowest generation of its machine that is accepted. For this node, the generation of its machine.
   */
  readonly generation?: number;
}

/** The settings that may change at run time. */
export interface NetworkSettings extends ClusterKeys {
  readonly self: NetworkNode;
  readonly peers: readonly NetworkNode[];
  /**
   * Removed nodes. The transport still reaches them, so that one that restarts can be notified; membership ignores
   * them.
   */
  readonly removed?: readonly NetworkNode[];
}

/** The worker's start data. */
export interface NetworkStart extends NetworkSettings {
  readonly cluster: string;
  readonly timing: Pick<WorkerConfig, "heartbeatIntervalMs" | "detectionTimeoutMs" | "mainSilenceMs">;
  readonly incarnation: Incarnation;
  readonly featureLevel: number;
  readonly chain: ChainPosition;
  readonly votes?: WorkerConfig["votes"];
  readonly transport: { readonly name: string; readonly parameters: Readonly<Record<string, unknown>> };
  readonly plugins: readonly string[];
  readonly trustedPlugins?: readonly string[];
  readonly pluginsBase: string;
  readonly stateDirectory: string;
  readonly watchdog: WatchdogSettings;
  /** See shared-keepalive.ts. */
  readonly keepalive?: SharedArrayBuffer;
}

export type AnnounceOrder = Extract<RosterOrder, { order: "announce" }>;
export type RemovalOrder = Extract<RosterOrder, { order: "notify-removed" }>;

export type ToNetwork =
  | Extract<WorkerInput, { type: "alive" | "chain" | "votes" | "exclude" | "watch" | "confirm" | "leave" }>
  /** Messages for members of the view, in order. */
  | { readonly type: "submit"; readonly messages: readonly { readonly to: NodeId; readonly bytes: Uint8Array }[] }
  /** Drops the datagrams of the node's earlier incarnations, as if `incarnation` had been heard. */
  | { readonly type: "refuse-before"; readonly node: NodeId; readonly incarnation: Incarnation }
  | WatchdogOrder
  /** Keeps the crash notice in this file. Without a path, deletes it. */
  | { readonly type: "notice-file"; readonly path: string | undefined }
  | { readonly type: "report"; readonly id: number }
  | ({ readonly type: "announce" } & Omit<AnnounceOrder, "order">)
  | ({ readonly type: "notify-removed" } & Omit<RemovalOrder, "order">)
  /** The reply is `settings`. */
  | { readonly type: "settings"; readonly settings: NetworkSettings }
  /** Closes the transport and exits. */
  | { readonly type: "close" };

/** Traffic statistics of one peer. */
export interface PeerReport {
  readonly number: NodeId;
  readonly name: string;
  /** `silenceMs` is undefined until something arrives on that link. */
  readonly links: readonly { readonly address: string; readonly silenceMs: number | undefined }[];
  /** The longest silence in the last week; see silence-history.ts. */
  readonly longestSilenceMs: number;
  readonly sent: number;
  readonly received: number;
  readonly dropped: Readonly<Record<string, number>>;
  readonly lastDrop: string | undefined;
  readonly isTooOld?: boolean;
  readonly isCopied?: boolean;
}

/** Traffic statistics since the start. */
export interface TransportReport {
  readonly peers: readonly PeerReport[];
  /** Local links that the transport cannot use now. */
  readonly downLinks?: readonly number[];
}

export type FromNetwork =
  /** `takesPeers`: the node list may change while this transport is open. */
  | { readonly type: "ready"; readonly takesPeers: boolean }
  | Exclude<RosterHostInput, { report: "files" }>
  /** The new settings apply, unless there is a `problem`. */
  | { readonly type: "settings"; readonly problem?: string }
  /** The transport cannot be opened. An expected failure. */
  | { readonly type: "failed"; readonly code: string; readonly message: string }
  | { readonly type: "view"; readonly view: View; readonly detectedAfterMs: Readonly<Record<string, number>> }
  | Extract<WorkerEffect, { type: "deliver" | "note" | "watched" | "hung" | "confirmed" | "gone" }>
  /** A peer's heartbeats are late. `addresses`: the IP addresses of this node's links. */
  | { readonly type: "late"; readonly addresses: readonly string[] }
  | WatchdogReport
  | CrashNotice
  | { readonly type: "report"; readonly id: number; readonly report: TransportReport }
  | { readonly type: "log"; readonly line: PluginLogLine }
  | { readonly type: "bug"; readonly text: string };
