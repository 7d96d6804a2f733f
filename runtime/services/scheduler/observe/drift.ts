// Compares what runs on a node with what is configured now: the agent, its parameters, and the recurring operations.

import type { Element } from "../../../kernel/cib/element.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { type Entry, isFailureCopy, isProbe, isTelling, STATUS } from "../../../model/history/entries.ts";
import { plainResult } from "../../../model/history/verdict.ts";
import { changeOf } from "../define/changes.ts";
import type { Definitions, Primitive } from "../define/definitions.ts";
import { findOperation } from "../define/operations.ts";
import type { History } from "./drafts.ts";
import type { Fact, Monitor } from "./state.ts";

export interface Drift {
  readonly changed: Fact["changed"];
  readonly monitors: readonly Monitor[];
  /** The definition of an operation has changed since it ran, so the fail count is that of another configuration. */
  readonly outdatesCount: boolean;
  /** The definition of the start or monitor that failed last has changed since then. */
  readonly outdatesFailure: boolean;
}

/** The operations whose digests tell with which parameters the resource runs. */
const CONFIGURING: ReadonlySet<string> = new Set(["start", "monitor", "promote", "demote", "migrate_from"]);

const NO_DRIFT: Drift = { changed: undefined, monitors: [], outdatesCount: false, outdatesFailure: false };

export function hasOtherAgent({ agent }: Primitive, { attributes }: Element): boolean {
  const { class: agentClass, provider, type } = attributes;
  return type !== agent.type || agentClass !== agent.class || provider !== agent.provider;
}

/**
 * Compares one history with the primitive's definition. `expired` are the failures that no longer count. A monitor
 * counts as changed, and so is rescheduled, also if its own entry is such a failure or has no result yet.
 */
export function driftOf(
  definitions: Definitions,
  primitive: Primitive,
  history: History,
  expired: readonly Entry[],
): Drift {
  const { node, entries } = history;

  // Most histories hold only a probe that found nothing.
  if (entries.every((entry) => foundNothing(entry) && !isFailureCopy(entry))) return NO_DRIFT;

  const changeIn = (entry: Entry) => changeOf(definitions, primitive, node, entry.element);
  const monitors: Monitor[] = [];
  let changed: Fact["changed"];
  let outdatesCount = false;

  const current = currentEntries(entries);
  const lapsed = expired.filter((failure) => current.includes(failure) && !isFailureCopy(failure));

  // A promotion or demotion also ends the recurring operations that began before it.
  const lastRoleChange = current.findLastIndex(({ operation }) => operation === "promote" || operation === "demote");

  for (const entry of current) {
    const { operation: name, intervalMs, element } = entry;
    if (intervalMs > 0) {
      if (lastRoleChange >= 0 && current.indexOf(entry) < lastRoleChange) continue;
      const differs = changeIn(entry) !== "none";
      const hasLapsed =
        entry.status === STATUS.pending ||
        lapsed.some((failure) => failure.operation === name && failure.intervalMs === intervalMs);
      // A monitor may have two entries: its own, and the copy that records its last failure. The later one replaces the
      // earlier in `monitors`. A cancellation does not remove the failure's copy.
      const earlier = monitors.findIndex((monitor) => monitor.name === name && monitor.intervalMs === intervalMs);
      const position = earlier < 0 ? monitors.length : earlier;
      const isCancellable = earlier >= 0 || !isFailureCopy(entry);
      monitors[position] = { name, intervalMs, entry: element, isCancellable, changed: differs || hasLapsed };
      outdatesCount ||= differs || findOperation(primitive.operations, name, intervalMs)?.enabled !== true;
    } else if (CONFIGURING.has(name) && !foundNothing(entry)) {
      const change = changeIn(entry);
      if (change !== "none" && changed !== "restart") changed = change === "reload" ? "reload" : "restart";
      outdatesCount ||= change !== "none";
    }
  }

  const failure = entries.find(isFailureCopy);
  const change = failure?.operation === "start" || failure?.operation === "monitor" ? changeIn(failure) : "none";
  const outdatesFailure = change === "reload" || change === "restart";
  return { changed, monitors, outdatesCount, outdatesFailure };
}

function foundNothing(entry: Entry): boolean {
  return isProbe(entry) && (entry.status === STATUS.pending || plainResult(entry) === OCF.notRunning);
}

/**
 * The entries from the last start or stop on. That ended the recurring operations, and outdated the earlier digests.
 */
function currentEntries(entries: readonly Entry[]): readonly Entry[] {
  const last = entries.findLastIndex(
    ({ operation, status }) =>
      operation === "start" || operation === "migrate_from" || (operation === "stop" && status === STATUS.done),
  );
  return entries.slice(Math.max(0, last)).filter(isTelling);
}
