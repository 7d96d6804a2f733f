// The messages between the web server and the console's page. Both are of one build, so these are not a released
// interface.

import type { Health } from "../advice/status/health.ts";
import type { Problem } from "../model/status/problem-schema.ts";
import type { Replication } from "../model/status/replication.ts";
import type { ClusterStatus, StatusEvent } from "../model/status/schema.ts";
import type { States } from "../model/status/states.ts";

export type Role = "reader" | "administrator";

/** The holder of the token with which the page is logged in. */
export interface Viewer {
  readonly name: string;
  readonly role: Role;
}

/** The response to `GET /api/session`. */
export interface SessionInfo {
  readonly viewer: Viewer;
  /** The server belongs to the demo, and can break its nodes. */
  readonly demo: boolean;
}

/** The redacted state of the cluster at one moment. */
export interface Snapshot {
  readonly status: ClusterStatus;
  readonly states: States;
  readonly health: Health;
  /**
   * The most severe problems, worst first; `health.problems` counts all. A problem that is shown under the common code
   * `failover-at-risk` has its specific code in `faultCode`.
   */
  readonly problems: readonly (Problem & { readonly faultCode?: string })[];
  readonly replication: readonly Replication[];
}

/** The server's connection to the node whose state it shows. */
export type NodeLink =
  | { readonly state: "connected"; readonly node: string }
  | { readonly state: "lost"; readonly reason: string };

/** The difference between two JSON values: a replacement, or the changes within a list or an object. */
export type Patch =
  | { readonly value: unknown }
  | { readonly length: number; readonly items: readonly (readonly [index: number, patch: Patch])[] }
  | { readonly removed: readonly string[]; readonly members: readonly (readonly [name: string, patch: Patch])[] };

/** What the demo has done to a node. The cluster has to find that out by itself. */
export interface DemoNodeState {
  readonly name: string;
  readonly process: "running" | "frozen" | "restarting" | "off";
  readonly isCut: boolean;
}

/** The last part of `POST /api/demo/ACTION`, whose body is `{ node }`. */
export type DemoAction = "kill" | "freeze" | "resume" | "cut" | "heal" | "restart";

/** One server-sent event of `GET /api/feed`. A snapshot is current only after a link that is `connected`. */
export type FeedMessage =
  | { readonly type: "snapshot"; readonly snapshot: Snapshot }
  /** Applies to the previous snapshot of this stream. */
  | { readonly type: "patch"; readonly patch: Patch }
  | { readonly type: "events"; readonly events: readonly StatusEvent[] }
  | { readonly type: "link"; readonly link: NodeLink }
  | { readonly type: "demo"; readonly nodes: readonly DemoNodeState[] }
  /**
   * Every second. `readEpochMs` is when the node last confirmed the snapshot; `isBusy` that it has changed since the
   * last ping.
   */
  | { readonly type: "ping"; readonly sentEpochMs: number; readonly readEpochMs: number; readonly isBusy: boolean };

/** The body of every response with an error status. */
export interface ApiFailure {
  readonly code: string;
  readonly message: string;
  readonly details: readonly string[];
}
