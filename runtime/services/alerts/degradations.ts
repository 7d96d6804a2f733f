// Detects when a resource instance on a node becomes degraded or recovers, from the reports of its monitor.

import type { Element } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { nodeAttributes } from "../../model/cib/node-attributes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { REFUSED_PREFIX, readRefusedWrites, refusalText } from "../../model/records/refused-writes.ts";
import { isDegradedBy, REPORT_PREFIX, readReport } from "../../model/records/resource-report.ts";
import { readHistory } from "../../model/status/history.ts";
import { isReporting } from "../../model/status/reports.ts";
import { OWNER, remoteStates } from "../remote/node-state.ts";
import type { PlannedWork } from "./planned-work.ts";

/**
 * How long an instance must keep running without a degraded report to count as recovered. A report is also removed when
 * its instance fails or stops, and that removal reaches the CIB a moment before the result of the operation.
 */
export const RECOVERY_DELAY_MS = 2_000;
/** How often to check whether planned work (planned-work.ts) still explains a degradation. */
const RECHECK_MS = 1_000;

export interface HealthChange {
  readonly resource: string;
  readonly promoted: boolean;
  /** The interval of its recurring monitor; 0 if it has none. */
  readonly intervalMs: number;
  /** The reason; undefined on recovery. */
  readonly degraded: string | undefined;
  readonly isPlanned: boolean;
}

interface Announcement {
  /** When the instance counts as recovered. */
  readonly recoveredAtMs: number | undefined;
  /** Set as long as the degradation is planned. */
  readonly recheckAtMs: number | undefined;
  readonly isUnavailable: boolean;
}

/** Fixed options for `readHistory`, of whose result only the activity is used here. */
const HISTORY = { promotable: false, failureTimeoutMs: 0, epochMs: 0, fencing: true };

export class Degradations {
  #nodeState: Element | undefined;
  /** The instances that were announced as degraded. */
  #announced = new Map<string, Announcement>();

  deadlineMs(): number | undefined {
    let first: number | undefined;
    for (const { recoveredAtMs, recheckAtMs } of this.#announced.values())
      first = earliest(first, recoveredAtMs ?? recheckAtMs);
    return first;
  }

  /**
   * The changes since the last call. An instance that stops or fails is dropped silently, because that has its own
   * alert. A degradation is announced a second time if planned work stops explaining it, or if the service becomes
   * unavailable.
   */
  changes(cib: Element, nodeId: string, moment: Moment, nowMs: number, work: PlannedWork): HealthChange[] {
    const state = nodeState(cib, nodeId);
    if (state === this.#nodeState && nowMs < (this.deadlineMs() ?? Number.POSITIVE_INFINITY)) return [];
    this.#nodeState = state;

    const attributes = nodeAttributes(configurationAt(cib, moment), nodeId, state);
    const reasons = degradedReasons(cib, attributes);
    const before = this.#announced;
    this.#announced = new Map();
    if (state === undefined || reasons.size + before.size === 0) return [];

    const epochMs = 1_000 * moment.nowEpochSeconds;
    const reportOf = (resource: string) => readReport(attributes.get(`${REPORT_PREFIX}${baseId(resource)}`));
    const isExpected = (resource: string, promoted: boolean): boolean => {
      const report = reportOf(resource);
      if (report.unavailable !== undefined) return work.expectsOutage(resource, epochMs);

      // Planned work never explains a refused write, an agent that cannot be called, a monitor that cannot tell the
      // state (`assumed`), or the failed job of a timer.
      if (report.degraded !== reasons.get(baseId(resource)) || isDegradedBy(report, "uncallable")) return false;
      if (report.assumed || isDegradedBy(report, "failed-job")) return false;
      return work.expectsDegradation({ resource, promoted, node: state.attributes["uname"] ?? "" }, epochMs);
    };

    const changes: HealthChange[] = [];
    for (const history of historiesOf(state)) {
      const resource = history.attributes["id"] ?? "";
      const degraded = reasons.get(baseId(resource));
      if (degraded === undefined && !before.has(resource)) continue;
      const { activity } = readHistory(history, "", HISTORY);
      if (!isReporting(activity)) continue;

      const last = before.get(resource);
      const promoted = activity.role === "Promoted";
      // A degradation can only go from planned to unplanned, never back. A new one is presumed planned until tested.
      const wasPlanned = last === undefined || last.recheckAtMs !== undefined;
      const isPlanned = wasPlanned && (degraded === undefined || isExpected(resource, promoted));
      const recheckAtMs = isPlanned ? nowMs + RECHECK_MS : undefined;
      const recoveredAtMs = degraded === undefined ? (last?.recoveredAtMs ?? nowMs + RECOVERY_DELAY_MS) : undefined;
      const hasRecovered = recoveredAtMs !== undefined && recoveredAtMs <= nowMs;
      const isUnavailable = reportOf(resource).unavailable !== undefined;
      const isWorse = last === undefined || (isUnavailable && !last.isUnavailable);

      if (!hasRecovered) this.#announced.set(resource, { recoveredAtMs, recheckAtMs, isUnavailable });
      if (hasRecovered || isWorse || isPlanned !== wasPlanned)
        changes.push({ resource, promoted, intervalMs: intervalOf(history), degraded, isPlanned });
    }
    return changes;
  }
}

/** Tracks the degradations of a member, and of the remote nodes whose connections it owns. */
export class OwnedDegradations {
  readonly #self: NodeId;
  readonly #work: PlannedWork;
  /** By node id. */
  #nodes = new Map<string, Degradations>();
  #cib: Element | undefined;
  /** The earliest deadline of all nodes. Cached, because it is read after every input. */
  #deadlineMs: number | undefined;

  constructor(self: NodeId, work: PlannedWork) {
    this.#self = self;
    this.#work = work;
  }

  deadlineMs(): number | undefined {
    return this.#deadlineMs;
  }

  changes(cib: Element, moment: Moment, nowMs: number): (HealthChange & { readonly remote?: string })[] {
    if (cib === this.#cib && nowMs < (this.deadlineMs() ?? Number.POSITIVE_INFINITY)) return [];
    this.#cib = cib;

    const self = `${this.#self}`;
    const owned = remoteStates(cib).filter(({ attributes }) => attributes[OWNER]?.startsWith(`${self}.`));
    const ids = [self, ...owned.flatMap(({ attributes }) => attributes["id"] ?? [])];
    this.#nodes = new Map(ids.map((id) => [id, this.#nodes.get(id) ?? new Degradations()]));
    const changes = [...this.#nodes].flatMap(([id, node]) =>
      node
        .changes(cib, id, moment, nowMs, this.#work)
        .map((change) => (id === self ? change : { ...change, remote: id })),
    );

    this.#deadlineMs = undefined;
    for (const node of this.#nodes.values()) this.#deadlineMs = earliest(this.#deadlineMs, node.deadlineMs());
    return changes;
  }
}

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
