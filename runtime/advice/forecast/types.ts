// The result of a what-if analysis, as `systole what-if --json` prints it. See docs/operate/readiness.md.

import type { Evidence, Fault, Verdict } from "../../model/status/readiness-schema.ts";
import type { Problem } from "../problem.ts";

/** A reason or a note of a prediction. `text` is for people, and may be reworded. */
export interface Remark<Code extends string = string> {
  readonly code: Code;
  readonly text: string;
  /** Of a warning: it is by design, and needs no repair. */
  readonly isNote?: true;
}

/** Whether the remaining nodes keep quorum. `unknown`: the report lacks a rule that decides it. */
export interface QuorumOutlook extends Remark<"kept" | "lost" | "already-lost" | "last-node" | "unknown"> {
  /** Of the remaining nodes. */
  readonly votes: number;
  readonly expectedVotes: number;
}

export type FencingCode =
  | "ready"
  | "disabled"
  | "no-quorum"
  | "no-device"
  | "not-listed"
  | "device-stopped"
  | "device-failing"
  | "level-incomplete"
  | "no-caller"
  | "agent-refused"
  | "watchdog";

export interface FencingOutlook extends Remark<FencingCode> {
  /** The devices that would fence the node. Empty unless `ready`. */
  readonly devices: readonly string[];
}

/**
 * The first three are outages. `unpromoted`: replicas run, but none is promoted. `stalled`: commits wait for a replica.
 * `reduced`: fewer instances run.
 */
export type EffectKind = "down" | "unpromoted" | "stalled" | "promoted" | "moved" | "restarted" | "reduced";

export interface Estimate {
  readonly durationMs: number;
  /** Some step has no recorded duration, and counts as 0. */
  readonly isLowerBound: boolean;
  /** "about 4 s", "at least 2 s" or "unknown". */
  readonly text: string;
}

/** What happens to one service: a primitive, with all its instances if it is an anonymous clone. */
export interface Effect {
  readonly resource: string;
  readonly kind: EffectKind;
  /** The nodes that it leaves, or restarts on. */
  readonly from: readonly string[];
  /** The nodes that it arrives on. */
  readonly to: readonly string[];
  /** Completes a sentence that begins with the resource. */
  readonly text: string;
  /** Why the service is down, if this is an outage. Each text completes "because ...". */
  readonly reasons: readonly Remark[];
  /** Absent for an outage, and if the service is not interrupted. */
  readonly downtime?: Estimate;
  /**
   * The best evidence that it works where it arrives: a preflight check, matching files, or a drill. Absent without
   * any, and if it lacks a file there.
   */
  readonly basis?: "checked" | "compared" | "proven";
  /** The configuration gives it no other node. This outage does not count for the verdict. */
  readonly isByDesign?: boolean;
}

/**
 * Why a loss is not survived. Only `defect` is the fault `failover-fails`.
 * - `configuration`: it would fail even with every node in service, and without any defect.
 * - `planned`: because of standby, maintenance, an unmanaged service, or the constraint of a move or a ban.
 * - `outage`: even now, the cluster has no quorum, cannot fence a lost node, or has a service without a primary.
 * - `defect`: anything else.
 */
export type FailureCause = "configuration" | "planned" | "outage" | "defect";

export interface Step {
  /** "detect", "fence", or an operation of a resource. */
  readonly action: string;
  readonly resource?: string;
  readonly node: string;
  /** Since the failure. */
  readonly beginMs: number;
  readonly durationMs: number;
  /** `configured`: a timeout that has to pass. `none`: nothing is recorded. */
  readonly source: "recorded" | "configured" | "none";
}

/** The longest interruption of a service that comes back. */
export interface Downtime extends Estimate {
  readonly resource: string;
  /** The chain of steps from the failure until it is back. */
  readonly steps: readonly Step[];
}

export interface NodeLoss {
  readonly node: string;
  /**
   * `survives`: the other nodes can act, and every service that runs now runs afterwards, unless by design it cannot
   * fail over. `unknown`: see `doubts`.
   */
  readonly verdict: Verdict;
  /** Only with the verdict `fails`. */
  readonly cause?: FailureCause;
  /** Nothing is known that would prevent the recovery. It decides the exit code, so doubts do not change it. */
  readonly isSurvived: boolean;
  /**
   * What the recovery depends on, but could not be verified: `device-unread`, `plug-shared`, `arbiter-unasked`, `busy`,
   * `candidates-unknown`, `replica-unready`, `preflight-unknown`, `data-unknown`, `preflight` for a start that would
   * fail, `missing-file`, or `local-data` and `mount-not-tied` for a service that would lack its data.
   */
  readonly doubts: readonly Remark[];
  /** The outcome in a sentence or two. */
  readonly summary: string;
  readonly quorum: QuorumOutlook;
  readonly fencing: FencingOutlook;
  /** Outages first. */
  readonly effects: readonly Effect[];
  readonly downtime?: Downtime;
  /** Risks that do not change the verdict. */
  readonly warnings: readonly Remark[];
}

export interface WhatIfReport {
  readonly epochMs: number;
  /** The worst of `losses`. */
  readonly verdict: Verdict;
  /** True if every loss in `losses` is. */
  readonly isSurvived: boolean;
  readonly summary: string;
  /** One for each online node. */
  readonly losses: readonly NodeLoss[];
  readonly offlineNodes: readonly string[];
  /** Services that should run or be promoted and are not. No loss is blamed for them. */
  readonly alreadyDown: readonly string[];
  /** Services that by design cannot fail over. They count for no verdict. */
  readonly pinned: readonly string[];
  /** What limits this prediction. */
  readonly notes: readonly Remark[];
  /** What the verdict rests on besides the preflight checks. */
  readonly evidence: Evidence;
  /** The files that nodes lack, whether or not a single loss would move their service there. */
  readonly missingFiles?: readonly Fault[];
  /** The instances that run, but would not start again. */
  readonly restartFaults?: readonly Fault[];
  /** All faults that endanger these failovers. The client adds them to the prediction. */
  readonly problems?: readonly Problem[];
}

/** While services start or stop, a lack of capacity or of replicas may be gone in a moment. */
export function isBusy({ notes }: WhatIfReport): boolean {
  return notes.some(({ code }) => code === "busy");
}

export function isOutage({ kind }: Pick<Effect, "kind">): boolean {
  return kind === "down" || kind === "unpromoted" || kind === "stalled";
}

/** An outage that makes a verdict `fails`. */
export function isFailure(effect: Pick<Effect, "kind" | "isByDesign">): boolean {
  return isOutage(effect) && effect.isByDesign !== true;
}

export function overallVerdict(losses: readonly Pick<NodeLoss, "verdict">[]): Verdict {
  const has = (wanted: Verdict): boolean => losses.some(({ verdict }) => verdict === wanted);
  if (has("fails")) return "fails";
  return has("unknown") ? "unknown" : "survives";
}
