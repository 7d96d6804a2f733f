// The exceptions to "a failed stop leads to on-fail", as the history shows them. The scheduler and the status both read
// them here. docs/fencing.md has the decision table.

import type { Element } from "../../kernel/cib/element.ts";

/** How far a node has come with a service that no monitor has seen running there. */
export type Progress = "probe" | "start";

/** The attribute of a failed stop's or monitor's entry that has the progress. */
export const PROGRESS = "systole-progress";

/** Begins the reason of a result for which the agent did not run, although its service may. */
export const UNCALLABLE = "Its agent cannot be called:";

/** The mark is part of the reason, because members and remote nodes of every release pass that on. */
export function isUncallable(reason: string | undefined): boolean {
  return reason?.startsWith(UNCALLABLE) === true;
}

export interface OpenFailure {
  readonly entry: Element;
  /** It is on the record of the resources that have never run. */
  readonly isNew: boolean;
  /** Its node has stopped cleanly, so no stop can follow a failed probe. */
  readonly hasLeft: boolean;
  /** As configured for the stop, without the default. */
  readonly onFail: string | undefined;
}

/**
 * Defined if the failure only blocks its resource. A fence would not help: the cause is most likely a mistake in the
 * resource, which the next node has too.
 */
export function sparedProgress({ entry, isNew, hasLeft, onFail }: OpenFailure): Progress | undefined {
  const progress = entry.attributes[PROGRESS];
  const isFinal = entry.attributes["operation"] === "stop" || (hasLeft && progress === "probe");
  if (!isNew || !isFinal || onFail !== undefined) return undefined;

  return progress === "probe" || progress === "start" ? progress : undefined;
}
