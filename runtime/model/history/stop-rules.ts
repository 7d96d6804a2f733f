// The exceptions to "a failed stop leads to on-fail", as the history shows them. The scheduler and the status both read
// them here. docs/operate/fencing.md has the decision table.

import type { Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { idOf } from "../cib/elements.ts";
import { baseId } from "../cib/resources.ts";
import { nodeStates } from "../cib/status-section.ts";
import { neverRun } from "../records/never-run.ts";
import { historiesOf, isLastOperation } from "./entries.ts";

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

/** Begins the reason of a probe in which the agent of a recorded service has run, but given no verdict. */
export const UNREADABLE = "It may still run here, and its agent cannot tell.";

export function isUnreadable(reason: string | undefined): boolean {
  return reason?.startsWith(UNREADABLE) === true;
}

export interface OpenFailure {
  readonly entry: Element;
  /** Without an instance number. */
  readonly resource: string;
  /** Its node has stopped cleanly. */
  readonly hasLeft: boolean;
  /** As configured for the stop, without the default. */
  readonly onFail: string | undefined;
}

/**
 * Defined if the failure only blocks its resource. A fence would not help: the cause is most likely a mistake in the
 * resource, which the next node has too.
 */
export function sparedProgress(cib: Element, { entry, resource, hasLeft, onFail }: OpenFailure): Progress | undefined {
  const { operation, [PROGRESS]: progress } = entry.attributes;
  if ((progress !== "probe" && progress !== "start") || onFail !== undefined || !neverRun(cib).has(resource))
    return undefined;
  if (operation === "stop") return progress;

  // A failed probe counts if no stop can follow it.
  const isFinal = hasLeft || nodeStates(cib).some((state) => blockedOn(state).has(resource));
  return isFinal && progress === "probe" ? progress : undefined;
}

const blockedOn = memoize((state: Element): ReadonlySet<string> => {
  const isBlocking = (entry: Element) =>
    isLastOperation(entry) && entry.attributes["operation"] === "stop" && PROGRESS in entry.attributes;
  const histories = historiesOf(state).filter(({ children }) => children.some(isBlocking));
  return new Set(histories.map((history) => baseId(idOf(history))));
});
