// Configuration, inputs and effects of the membership state machine.

import type { EventCode } from "../event-codes.ts";
import type { Tick } from "../machine.ts";
import type { Datagram } from "./datagram.ts";
import type { BackendView } from "./ring.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "./view.ts";
import type { Liveness } from "./watch.ts";

/**
 * A main thread that is silent for this many times `mainSilenceMs` counts as hung, even if it only waits for a core.
 */
export const STARVATION_FACTOR = 3;

export interface MembershipConfig {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly featureLevel: number;
  /** The name of a node, for the texts of notes. */
  readonly nameOf?: (id: NodeId) => string | undefined;
  /** The other configured nodes; updated by the input `peers`. */
  readonly peers: readonly NodeId[];
  /** The votes of each node. They only steer the choice of a view; updated by the input `votes`. Default: one each. */
  readonly votes?: ReadonlyMap<NodeId, number> | undefined;
  /** The number of transport links; heartbeats go out on each. */
  readonly links: number;
  readonly heartbeatIntervalMs: number;
  /** Silence on all links for this long is a failure, like Corosync's token timeout. Default 1,000. */
  readonly detectionTimeoutMs: number;
  /** The transport has its own membership, reported by `backend-view`, which replaces the timeout (backend.ts). */
  readonly backendViews?: boolean;
  /** Heartbeats stop if the main thread has not been alive for this long, not counting its waits for a core. */
  readonly mainSilenceMs: number;
  /** The persisted position in the chain of primary views. View numbers start above it. */
  readonly chain?: ChainPosition;
}

export type MembershipInput =
  | Tick
  | { readonly type: "datagram"; readonly from: NodeId; readonly link: number; readonly datagram: Datagram }
  /** The backend's ring or quorum has changed. */
  | { readonly type: "backend-view"; readonly view: BackendView }
  | { readonly type: "alive"; readonly agoMs?: number }
  | { readonly type: "starved"; readonly waitedMs: number }
  /** The node list has changed. Removed nodes are ignored from now on. */
  | { readonly type: "peers"; readonly peers: readonly NodeId[] }
  | { readonly type: "votes"; readonly votes: ReadonlyMap<NodeId, number> }
  | { readonly type: "chain"; readonly chain: ChainPosition }
  /**
   * Evicts a live node whose channel is broken, and excludes it for a while. For this node itself: forms a new view of
   * the same members.
   */
  | { readonly type: "exclude"; readonly node: NodeId }
  /** Liveness query for an incarnation, answered once or twice by `watched` (watch.ts). */
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  | { readonly type: "leave" };

export type MembershipEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly link: number; readonly datagram: Datagram }
  | { readonly type: "view"; readonly view: View; readonly lastHeardMs: Readonly<Record<string, number>> }
  | { readonly type: "note"; readonly code: EventCode; readonly text: string; readonly node?: NodeId }
  | ({ readonly type: "watched" } & Liveness)
  /** A peer's heartbeats are late: it may be about to fail. */
  | { readonly type: "late" }
  | { readonly type: "hung"; readonly silenceMs: number }
  | { readonly type: "gone" };

/** The text of a note about a peer. `predicate` follows its name. */
export function aboutPeer({ nameOf }: Pick<MembershipConfig, "nameOf">, id: NodeId, predicate: string): string {
  return `${nameOf?.(id) ?? `Node ${id}`} ${predicate}`;
}
