// Ring and quorum reports from a transport with its own membership (see backend.ts).

import type { BackendVotes, NodeId } from "./view.ts";

export interface RingReport {
  /** The ring id: equal on all its nodes, and never reused. */
  readonly ring: string;
  readonly quorate: boolean;
  readonly votes?: BackendVotes;
}

export interface BackendView extends RingReport {
  readonly members: readonly NodeId[];
}

/** Initial state, before the backend's first report. */
export const NO_RING: RingReport = { ring: "", quorate: false };

/** True if all report the same quorate ring. */
export function isOneQuorum(reports: readonly (RingReport | undefined)[]): boolean {
  const [first] = reports;
  return first !== undefined && reports.every((report) => report?.quorate === true && report.ring === first.ring);
}
