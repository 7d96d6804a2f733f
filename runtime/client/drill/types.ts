// The options and results of a drill.

import type { ApplyOptions, Impact } from "../change/types.ts";

export interface DrillOptions {
  /** Only this standby. */
  readonly to?: string;
  /** Ports or URLs at the service's virtual IP. Default: the TCP ports on which it listens. */
  readonly checks?: readonly string[];
  /** How long the service may take to answer after a move is complete. Default: 10 s. At most 5 minutes. */
  readonly checkTimeoutMs?: number;
}

export interface DrillStep {
  readonly node: string;
  /**
   * `returned`: the service works on its original node again after a failure, which proves no takeover. `inconclusive`:
   * the check could not run, or the move was disturbed from elsewhere. Nothing is recorded.
   */
  readonly outcome: "proven" | "failed" | "skipped" | "returned" | "inconclusive";
  /** For `proven`, if the service was checked: the longest time without an answer. */
  readonly gapMs?: number;
  /** For `proven`: the check has only opened a TCP connection. */
  readonly isConnectOnly?: boolean;
  /** Why it is not proven. */
  readonly cause?: string;
}

export interface DrillPlan {
  /** The resource that is moved. The rest of the service follows it. */
  readonly resource: string;
  /** The node on which the service runs before the drill, and to which it returns. */
  readonly home: string;
  /** In order, each with the impact of a move from `home`. The return follows. */
  readonly standbys: readonly (Impact & { readonly node: string })[];
  readonly skipped: readonly DrillStep[];
  /** Each with the answer that it must get after every move. */
  readonly checks: readonly { readonly url: string; readonly answer: string }[];
  readonly notes: readonly string[];
}

export interface DrillResult {
  /** A standby was proven, and nothing has failed. */
  readonly isProven: boolean;
  /** One for each node, with the return if the service has left. */
  readonly steps: readonly DrillStep[];
  /** What went wrong besides the steps. */
  readonly problems: readonly string[];
  readonly summary: string;
}

/** After `signal`, the present move completes, and the service returns. */
export type DrillRunOptions = Pick<ApplyOptions, "reason" | "signal" | "onProgress">;

export interface Drill {
  readonly plan: DrillPlan;
  /**
   * Runs the drill. A failure of the service is reported in the result, not thrown.
   * @throws SystoleError if the first move is refused, or the node is lost
   */
  run(options?: DrillRunOptions): Promise<DrillResult>;
}
