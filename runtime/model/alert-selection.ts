// The rules for what one recipient of alerts can select.

import { parseIntervalMs } from "./values/duration.ts";

const MIN_HEARTBEAT_MS = 1_000;

export interface AlertSelection {
  /** It names kinds of event. */
  readonly hasKinds: boolean;
  readonly failuresOnly: boolean;
  readonly outageEnds: boolean;
  readonly problems: boolean;
  /** As it is written. */
  readonly heartbeat: string | undefined;
}

export function filtersEvents({ hasKinds, failuresOnly, outageEnds }: AlertSelection): boolean {
  return hasKinds || failuresOnly || outageEnds;
}

export function wantsNotices({ problems, heartbeat }: AlertSelection): boolean {
  return problems || heartbeat !== undefined;
}

/** Why no sink can serve the selection, if so. */
export function selectionProblem(selection: AlertSelection): string | undefined {
  const { problems, heartbeat } = selection;
  if (problems && filtersEvents(selection))
    return "An alert with --problems gets no events, so --about, --failures-only and --outage-ends do not apply. Omit them, or add a second alert for events.";
  if (heartbeat !== undefined && parseIntervalMs(heartbeat) < MIN_HEARTBEAT_MS)
    return "The heartbeat must be a duration of at least 1s, such as 1min.";
  return undefined;
}
