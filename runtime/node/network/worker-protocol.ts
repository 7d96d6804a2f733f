// What the main thread and the pulse's worker say to each other. The pulse goes on while the main thread is busy, so nothing
// here waits for an answer but `confirm` and `report`.

import type { TransportPeer } from "../../../sdk/mod.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "../../kernel/membership/view.ts";
import type { PulseConfig } from "../../kernel/pulse.ts";
import type { WatchdogOrder, WatchdogReport } from "../../kernel/watchdog/terms.ts";
import type { PluginLogLine } from "../../plugin-host/types.ts";
import type { RosterHostInput, RosterOrder } from "../../services/roster/contract.ts";
import type { WatchdogSettings } from "../fencing/watchdog-device.ts";
import type { SealKeys } from "./encryption.ts";

/** A configured node as the pulse needs it. */
export interface PulseNode extends TransportPeer {
  readonly number: NodeId;
}

/** What may change while the node runs. */
export interface PulseSettings extends SealKeys {
  readonly peers: readonly PulseNode[];
  /** Nodes that were removed. The transport reaches them, so that one that starts again can be notified; the membership does not. */
  readonly removed?: readonly PulseNode[];
}

/** How the worker is set up; given to it at its start. */
export interface PulseStart extends PulseSettings {
  readonly cluster: string;
  readonly self: PulseNode;
  readonly timing: Pick<PulseConfig, "heartbeatIntervalMs" | "detectionTimeoutMs" | "mainSilenceMs">;
  readonly incarnation: Incarnation;
  readonly featureLevel: number;
  readonly chain: ChainPosition;
  readonly transport: { readonly name: string; readonly parameters: Readonly<Record<string, unknown>> };
  readonly plugins: readonly string[];
  readonly trustedPlugins?: readonly string[];
  readonly pluginsBase: string;
  readonly stateDirectory: string;
  readonly watchdog: WatchdogSettings;
}

export type AnnounceOrder = Extract<RosterOrder, { order: "announce" }>;

/** From the main thread. */
export type ToPulse =
  | { readonly type: "alive" }
  | { readonly type: "submit"; readonly messages: readonly { readonly to: NodeId; readonly bytes: Uint8Array }[] }
  | { readonly type: "chain"; readonly chain: ChainPosition }
  | { readonly type: "shun"; readonly node: NodeId }
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  | { readonly type: "leave" }
  | WatchdogOrder
  /** Is the view still what was said last? What has changed is said before the answer `confirmed`. */
  | { readonly type: "confirm"; readonly id: number }
  | { readonly type: "report"; readonly id: number }
  | ({ readonly type: "announce" } & Omit<AnnounceOrder, "order">)
  | { readonly type: "notify-removed"; readonly node: NodeId; readonly version: number | undefined }
  /** Answered by `settings`. */
  | { readonly type: "settings"; readonly settings: PulseSettings }
  /** Close the transport and end. */
  | { readonly type: "close" };

/** What the pulse saw of one peer. */
export interface PeerReport {
  readonly number: NodeId;
  readonly name: string;
  /** Silence on each link in milliseconds; undefined when nothing came yet. */
  readonly links: readonly { readonly address: string; readonly silenceMs: number | undefined }[];
  /** In the last week: see silences.ts. */
  readonly longestSilenceMs: number;
  readonly sent: number;
  readonly received: number;
  readonly dropped: Readonly<Record<string, number>>;
  readonly lastDrop: string | undefined;
}

/** What the pulse saw since its start. */
export interface TransportReport {
  readonly peers: readonly PeerReport[];
  /** Own links that the transport cannot use now. */
  readonly downLinks?: readonly number[];
}

/** To the main thread. */
export type FromPulse =
  /** `takesPeers`: the list of nodes may change while this transport is open. */
  | { readonly type: "ready"; readonly links: number; readonly takesPeers: boolean }
  | Exclude<RosterHostInput, { report: "files" }>
  /** The settings hold now; with a problem, those of before hold. */
  | { readonly type: "settings"; readonly problem?: string }
  /** The transport cannot be opened: an expected failure, already in words. */
  | { readonly type: "failed"; readonly code: string; readonly message: string }
  | { readonly type: "view"; readonly view: View; readonly detectedAfterMs: Readonly<Record<string, number>> }
  | { readonly type: "deliver"; readonly from: NodeId; readonly incarnation: Incarnation; readonly bytes: Uint8Array }
  | { readonly type: "note"; readonly code: string; readonly text: string; readonly node?: NodeId }
  | { readonly type: "watched"; readonly node: NodeId; readonly incarnation: Incarnation; readonly heard: boolean }
  | { readonly type: "hung"; readonly silenceMs: number }
  | { readonly type: "gone" }
  | WatchdogReport
  | { readonly type: "confirmed"; readonly id: number }
  | { readonly type: "report"; readonly id: number; readonly report: TransportReport }
  | { readonly type: "log"; readonly line: PluginLogLine }
  | { readonly type: "bug"; readonly text: string };
