// Finds the degraded resource instances of a node, from the reports of their monitors.

import type { Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { nodeAttributes } from "../../model/cib/node-attributes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { REFUSED_PREFIX, readRefusedWrites, refusalText } from "../../model/records/refused-writes.ts";
import { isDegradedBy, REPORT_PREFIX, readReport } from "../../model/records/resource-report.ts";
import { readHistory } from "../../model/status/history.ts";
import { isReporting } from "../../model/status/reports.ts";

/** An instance that runs, so that the report of its monitor counts. */
export interface Monitored {
  readonly resource: string;
  readonly promoted: boolean;
  /** The interval of its recurring monitor; 0 if it has none. */
  readonly intervalMs: number;
}

export interface Degradation extends Monitored {
  readonly reason: string;
  /** It does not serve at all. */
  readonly isUnavailable: boolean;
  /**
   * Planned work never explains a refused write, an agent that cannot be called, a monitor that cannot tell the state,
   * or the failed job of a timer.
   */
  readonly mayBePlanned: boolean;
}

/** Fixed options for `readHistory`, of whose result only the activity is used here. */
const HISTORY = { promotable: false, failureTimeoutMs: 0, epochMs: 0, fencing: true };

/** By <node_state>. Most changes of the CIB concern another node. */
const found = new WeakMap<Element, readonly Degradation[]>();

export function degradationsIn(cib: Element, state: Element, moment: Moment): readonly Degradation[] {
  const degradations = found.get(state) ?? search(cib, state, moment);
  found.set(state, degradations);
  return degradations;
}

function search(cib: Element, state: Element, moment: Moment): Degradation[] {
  const attributes = nodeAttributes(configurationAt(cib, moment), idOf(state), state);
  const reasons = degradedReasons(cib, attributes);
  if (reasons.size === 0) return [];

  return historiesOf(state).flatMap((history) => {
    const id = baseId(idOf(history));
    const reason = reasons.get(id);
    const monitored = reason === undefined ? undefined : monitoredIn(history);
    if (reason === undefined || monitored === undefined) return [];

    const report = readReport(attributes.get(`${REPORT_PREFIX}${id}`));
    const isBlind = report.assumed === true || isDegradedBy(report, "uncallable");
    const mayBePlanned = report.degraded === reason && !isBlind && !isDegradedBy(report, "failed-job");
    return { ...monitored, reason, isUnavailable: report.unavailable !== undefined, mayBePlanned };
  });
}

export const monitoredIn = memoize((history: Element): Monitored | undefined => {
  const { activity } = readHistory(history, "", HISTORY);
  if (!isReporting(activity)) return undefined;
  return { resource: idOf(history), promoted: activity.role === "Promoted", intervalMs: intervalOf(history) };
});

/** Why each resource is degraded, by resource id: its monitor's report, or a write of its agent that was refused. */
function degradedReasons(cib: Element, attributes: ReadonlyMap<string, string>): Map<string, string> {
  const reasons = new Map<string, string>();
  for (const [name, value] of attributes) {
    const degraded = name.startsWith(REPORT_PREFIX) ? readReport(value).degraded : undefined;
    if (degraded !== undefined) reasons.set(name.slice(REPORT_PREFIX.length), degraded);
    if (!name.startsWith(REFUSED_PREFIX)) continue;

    const id = name.slice(REFUSED_PREFIX.length);
    const { writes } = readRefusedWrites(value);
    if (writes.length > 0) reasons.set(id, refusalText(cib, id, writes));
  }
  return reasons;
}

function intervalOf(history: Element): number {
  const monitors = history.children.filter(({ attributes }) => attributes["operation"] === "monitor");
  return monitors.map(({ attributes }) => Number(attributes["interval"])).findLast((intervalMs) => intervalMs > 0) ?? 0;
}
