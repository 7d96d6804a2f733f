// An incident, as `systole incident --json` prints it. See docs/operate/incidents.md.

import type { Outage, RecordedFault } from "../../../model/records/availability/record.ts";
import type { DurationRange } from "../availability/totals.ts";

/** An event of the history. */
export interface HistoryEvent {
  readonly epochMs: number;
  readonly kind: string;
  readonly code: string;
  readonly text: string;
  readonly severity: "info" | "warning" | "error";
  readonly node?: string;
  readonly resource?: string;
  readonly durationMs?: number;
  /** The nodes in whose history it is. */
  readonly recordedBy?: readonly string[];
}

export interface Fault {
  readonly kind: RecordedFault["kind"];
  /** When the cluster noticed it. */
  readonly epochMs: number;
  /** It may have happened this early. */
  readonly earliestEpochMs?: number;
  /** A few words: "n2 was lost". */
  readonly title: string;
  /** What is known of the reason. */
  readonly text: string;
  readonly node?: string;
  readonly resource?: string;
}

/** `wait`: a resource was down, and no recorded step was running. */
export type StepKind = "detection" | "fence" | "demote" | "stop" | "start" | "promote" | "migrate" | "reload" | "wait";

export interface Step {
  readonly kind: StepKind;
  /** "Start web on n3" */
  readonly title: string;
  readonly startEpochMs: number;
  /** Until now if it is pending. Absent if its end is unknown. */
  readonly durationMs?: number;
  readonly outcome: "done" | "failed" | "pending" | "unknown";
  readonly node?: string;
  readonly resource?: string;
}

export interface Period {
  readonly startEpochMs: number;
  /** Until now if it lasts. Absent if its end is unknown. */
  readonly durationMs?: number;
}

/** A resource that lost its last instance, or its last promoted one. */
export interface AffectedResource {
  readonly id: string;
  readonly role: "started" | "promoted";
  /**
   * `recovered`: its start or promotion is recorded. `disabled`: stopped or deleted by an operator. `unknown`: it runs,
   * but no start is recorded.
   */
  readonly outcome: "recovered" | "down" | "disabled" | "unknown";
  readonly fromNode?: string;
  readonly toNode?: string;
  readonly periods: readonly Period[];
  /** The sum of the periods. */
  readonly downtimeMs: number;
  /** The least and the most that it can have been down. */
  readonly range: DurationRange;
  /** The entries of the availability record. Each period runs from the last good moment of one to its end. */
  readonly outages: readonly Outage[];
}

/** The time in which at least one resource was down. */
export type Downtime =
  | { readonly kind: "none" }
  /** `measured`: from the last good moment. `ongoing`: the same, until now. `at-least`: a part is unknown. */
  | { readonly kind: "measured" | "ongoing" | "at-least"; readonly durationMs: number; readonly range: DurationRange };

/** The time in which at least one step of a kind was running. */
export interface Phase {
  readonly kind: StepKind;
  readonly steps: number;
  readonly durationMs: number;
}

export interface IncidentSummary {
  /** The time of the first fault in UTC, and its subject: `20261219-220314-n2`. */
  readonly id: string;
  readonly title: string;
  /** `open`: the cluster is still reacting, or a resource is down, or a fence or quorum is outstanding. */
  readonly state: "open" | "closed";
  /**
   * `recovered`: every affected resource is known and recovered, and its group has served since. `unaffected`: it is
   * known that none was down.
   */
  readonly outcome: "recovering" | "blocked" | "down" | "recovered" | "unaffected" | "disabled" | "unknown";
  readonly startEpochMs: number;
  /** Until now if it is open. */
  readonly durationMs: number;
  readonly downtime: Downtime;
  /** The number of resources that are known to be affected. */
  readonly affected: number;
}

export interface Incident extends IncidentSummary {
  /** The first is the cause. */
  readonly faults: readonly Fault[];
  /** By start time. */
  readonly steps: readonly Step[];
  /** Longest first. */
  readonly phases: readonly Phase[];
  readonly longestStep?: Step;
  /** Those that have not recovered first, then by downtime. */
  readonly resources: readonly AffectedResource[];
  /** What is not known, and how the downtime was counted. */
  readonly notes: readonly string[];
}
