// The dependencies of `NodeHost` (node-host.ts), and the description of a node's end.

import type { EventCode } from "../kernel/event-codes.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import type { NodeMachine } from "../services/node.ts";
import type { LinkEffect } from "../services/remote/contract.ts";
import type { NodeSettings } from "./config/node-settings.ts";
import type { NodeEventsDeps } from "./events/node-events.ts";
import type { FencingMemoryFile } from "./fencing/memory-file.ts";
import type { NetworkLink } from "./network/worker-link.ts";
import type { Planner } from "./planner/planner.ts";
import type { RpcServiceDeps } from "./rpc/services.ts";
import type { Store } from "./store/store.ts";
import type { TicketFile } from "./store/ticket-file.ts";

export interface NodeHostDeps
  extends NodeEventsDeps,
    Pick<RpcServiceDeps, "log" | "nodeReport" | "checkHealth" | "findEvents"> {
  readonly machine: NodeMachine;
  readonly network: NetworkLink;
  readonly store: Store;
  readonly ticketFile: Pick<TicketFile, "save" | "flush">;
  readonly fencingMemory: Pick<FencingMemoryFile, "save">;
  readonly plugins: PluginHost;
  readonly planner: Planner;
  readonly version: string;
  readonly settings: Pick<NodeSettings, "start" | "perform" | "runStep">;
  readonly self: NodeId;
  readonly mainSilenceMs: number;
  /** The time that the network thread needs to leave the view if no peer acknowledges. */
  readonly longestLeaveMs: number;
  readonly preflightAgeMs: () => number;
  readonly performLinkEffect: (effect: LinkEffect) => void;
  /** Called once everything here has stopped. The process must exit with this code. */
  readonly onEnd: (end: NodeEnd) => void;
}

export interface NodeEnd {
  readonly code: number;
  readonly text: string;
  /** Also kill the processes that the node has started. */
  readonly withServices: boolean;
  /** The node was removed from the cluster, or replaced. */
  readonly isRemoved?: boolean;
  /** If set, the process goes on with a new incarnation instead of exiting, and logs `text` with this code. */
  readonly restartCode?: EventCode;
}
