// A failed stop normally leads to the operation's on-fail, by default a fence. This module reads the exceptions from
// the history, for both the scheduler and the status. docs/operate/fencing.md has the decision table.

import type { Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { idOf } from "../cib/elements.ts";
import { baseId } from "../cib/resources.ts";
import { nodeStates } from "../cib/status-section.ts";
import { neverRun } from "../records/never-run.ts";
import { historiesOf, isLastOperation } from "./entries.ts";

/**
 * How far a node has come with a service that no monitor has seen running there: it has only probed the service, or has
 * tried to start it.
 */
export type Progress = "probe" | "start";

/** The attribute that holds the `Progress`, in the entry of a failed stop or monitor. */
export const PROGRESS = "systole-progress";

/**
 * The attribute with which the coordinator has a failed stop tried once more, after a wait: the cause may have passed.
 * The result of that stop replaces the entry.
 */
export const RETRY = "systole-retry";

/**
 * The attribute of the last operation with which the coordinator has a resource probed again, while its failure stays
 * on record. The result of the probe replaces the entry.
 */
export const REPROBE = "systole-reprobe";

/** A failed operation that has not been recovered from. */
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
 * Returns the progress if a failure only blocks its resource, and does not get the node fenced. That applies to a
 * resource that has never run (records/never-run.ts) and has no on-fail for its stop. A fence would not help: the cause
 * is most likely a mistake in the resource, which the next node has too.
 */
export function sparedProgress(cib: Element, { entry, resource, hasLeft, onFail }: OpenFailure): Progress | undefined {
  const { operation, [PROGRESS]: progress } = entry.attributes;
  if ((progress !== "probe" && progress !== "start") || onFail !== undefined || !neverRun(cib).has(resource))
    return undefined;
  if (operation === "stop") return progress;

  // A failed probe is normally followed by a stop, which decides. The probe itself blocks the resource only if no stop
  // can follow: its node has left, or a failed stop blocks the resource already.
  const isFinal = hasLeft || nodeStates(cib).some((state) => blockedOn(state).has(resource));
  return isFinal && progress === "probe" ? progress : undefined;
}

/** The resources whose last operation on a node is a failed stop with a `Progress`. */
const blockedOn = memoize((state: Element): ReadonlySet<string> => {
  const isBlocking = (entry: Element) =>
    isLastOperation(entry) && entry.attributes["operation"] === "stop" && PROGRESS in entry.attributes;
  const histories = historiesOf(state).filter(({ children }) => children.some(isBlocking));
  return new Set(histories.map((history) => baseId(idOf(history))));
});
