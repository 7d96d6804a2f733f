// The availability record as it is read: the outages of each service, and the faults that caused them. Related faults
// form an incident. The nodes store single observations, called marks (marks.ts), and
// runtime/advice/history/availability/ computes this form from them.

import type { Static } from "typebox";
import * as Type from "typebox";

const epochMs = Type.Number();
const optionalName = Type.Optional(Type.String());

const faultSchema = Type.Object({
  /**
   * `node-fenced`: for another reason than its loss. `blocked`: a service ran, but did not serve. `rule`: a constraint
   * stopped it.
   */
  kind: Type.Enum([
    "node-lost",
    "node-fenced",
    "node-restarted",
    "operation-failed",
    "fence-failed",
    "quorum-lost",
    "blocked",
    "rule",
  ]),
  /** When the cluster noticed it. */
  epochMs,
  /** It may have happened this early. */
  earliestEpochMs: epochMs,
  title: Type.String(),
  text: Type.String(),
  node: optionalName,
  resource: optionalName,
});

const outageSchema = Type.Object({
  /** The service went down between these two times. */
  lastGoodEpochMs: epochMs,
  downEpochMs: epochMs,
  /**
   * It came back between these two times, or the outage changed between planned and unplanned. Absent while it lasts.
   */
  lastDownEpochMs: Type.Optional(epochMs),
  endEpochMs: Type.Optional(epochMs),
  /** `found`: it served without a start. `continued`: the next outage follows at once. */
  end: Type.Optional(Type.Enum(["recovered", "found", "disabled", "continued"])),
  /** The cause: the id of an incident. Absent if the outage was planned. */
  incident: optionalName,
  /** The service was disabled, and its group went on without it. */
  isLeftOut: Type.Optional(Type.Literal(true)),
  fromNode: optionalName,
  toNode: optionalName,
});

const serviceSchema = Type.Object({
  id: Type.String(),
  role: Type.Enum(["started", "promoted"]),
  /** When it first served or failed. */
  sinceEpochMs: epochMs,
  /** Oldest first. */
  outages: Type.Array(outageSchema),
});

const incidentSchema = Type.Object({
  id: Type.String(),
  /** The first is the cause. */
  faults: Type.Array(faultSchema),
  /** The time of the last mark that belongs to it. */
  lastEpochMs: epochMs,
  /** The lost nodes that have been neither fenced nor seen again. */
  unaccounted: Type.Array(Type.String()),
});

export const recordSchema = Type.Object({
  /** Nothing is known before this time. */
  sinceEpochMs: epochMs,
  services: Type.Array(serviceSchema),
  /** Oldest first. */
  incidents: Type.Array(incidentSchema),
});

export type RecordedFault = Static<typeof faultSchema>;
export type Outage = Static<typeof outageSchema>;

export interface ServiceRecord extends Omit<Static<typeof serviceSchema>, "outages"> {
  readonly outages: readonly Outage[];
}

/** While the marks are read. */
export type GrowingIncident = Static<typeof incidentSchema>;

export type RecordedIncident = { readonly [Name in keyof GrowingIncident]: Readonly<GrowingIncident[Name]> };

export interface AvailabilityRecord extends Pick<Static<typeof recordSchema>, "sinceEpochMs"> {
  readonly services: readonly ServiceRecord[];
  readonly incidents: readonly RecordedIncident[];
}

/** The periods for which the metrics report availability. */
export const WINDOW_DAYS = [1, 30];
export const LONGEST_WINDOW_MS = Math.max(...WINDOW_DAYS) * 86_400_000;
