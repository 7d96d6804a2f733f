// Publishes the latest report of each resource in a node attribute. A report is what a monitor returns besides the
// state, such as a warning or figures.
//
// Every change is replicated to all nodes, and a monitor may run ten times a second. So changes are coalesced here, and
// do not count against the agent's own limit on attributes.

import { given } from "../../kernel/objects.ts";
import { type Report, reportAttribute, reportText } from "../../model/records/resource-report.ts";
import { withoutOutput } from "../../model/secrets.ts";

/** The minimum time between two writes of one attribute. */
const MIN_GAP_MS = 1_000;
/** The minimum time if only figures have changed, because those of a busy database differ in every monitor. */
const FIGURES_GAP_MS = 5_000;
/** How long the publisher remembers a resource without a report, which may have been deleted. */
const SWEEP_MS = 60_000;

export interface OwnAttributes {
  get(name: string): string | undefined;
  set(name: string, value: string | null): void;
}

interface AttributeState {
  /** By instance: a globally unique clone may have several on one node. */
  readonly reports: Map<string, Report>;
  written?: { readonly report: Report; readonly atMs: number };
  timer?: NodeJS.Timeout;
}

/** Removes quotes of the service's output from a report, because every reader of the cluster can see attributes. */
function publishable(report: Report): Report {
  const { degraded, unavailable, warning, failover } = report;
  return {
    ...report,
    ...given({
      degraded: degraded && withoutOutput(degraded),
      unavailable: unavailable && withoutOutput(unavailable),
      warning: warning && withoutOutput(warning),
      failover: failover?.reason === undefined ? failover : { ...failover, reason: withoutOutput(failover.reason) },
    }),
  };
}

/**
 * Whether a report is worse than the written one, and must be written at once. Otherwise the availability record would
 * count the monitor as passed, and a prediction would rely on a replica that is gone.
 */
function isWorse(report: Report, written: Report): boolean {
  const lacks = (nodesOf: (one: Report) => readonly string[] | undefined): boolean =>
    nodesOf(written)?.some((node) => !nodesOf(report)?.includes(node)) === true;
  return (
    (report.unavailable !== undefined && written.unavailable === undefined) ||
    lacks(({ failover }) => failover?.candidates) ||
    lacks(({ failover }) => failover?.writeQuorum?.nodes)
  );
}

export class ReportPublisher {
  readonly #attributes: OwnAttributes;
  readonly #nowMs: () => number;
  readonly #states = new Map<string, AttributeState>();
  readonly #checked = new Set<string>();
  #sweptMs: number;

  constructor(attributes: OwnAttributes, nowMs = (): number => performance.now()) {
    this.#attributes = attributes;
    this.#nowMs = nowMs;
    this.#sweptMs = nowMs();
  }

  /**
   * Sets the instance's report, or withdraws it if undefined. The write may be delayed, but the last report is never
   * lost.
   */
  publish(instance: string, report: Report | undefined): void {
    this.#sweep();

    const name = reportAttribute(instance);
    if (report === undefined && !this.#states.has(name) && !this.#isLeftOver(name)) return;
    const attribute = this.#states.get(name) ?? { reports: new Map() };
    this.#states.set(name, attribute);
    if (report === undefined) attribute.reports.delete(instance);
    else attribute.reports.set(instance, publishable(report));
    this.#flush(name, attribute);
  }

  #sweep(): void {
    const nowMs = this.#nowMs();
    if (nowMs - this.#sweptMs < SWEEP_MS) return;
    this.#sweptMs = nowMs;

    this.#checked.clear();
    for (const [name, { reports, written }] of this.#states) {
      const isWithdrawn = reports.size === 0 && written !== undefined && reportText(written.report) === null;
      if (isWithdrawn && nowMs - written.atMs >= MIN_GAP_MS) this.#states.delete(name);
    }
  }

  /**
   * Whether the attribute still exists from before a restart of the node that kept the services. This is checked only
   * once between two sweeps: most monitors never report, and must not pay for a lookup.
   */
  #isLeftOver(name: string): boolean {
    if (this.#checked.has(name)) return false;
    this.#checked.add(name);
    return this.#attributes.get(name) !== undefined;
  }

  /**
   * Writes the attribute, or schedules that for the end of the minimum gap. A withdrawal and a worse report are written
   * at once. Of the reports of several instances, a degraded one is preferred.
   */
  #flush(name: string, attribute: AttributeState): void {
    clearTimeout(attribute.timer);
    const reports = [...attribute.reports.values()];
    const report = reports.find(({ degraded }) => degraded !== undefined) ?? reports[0] ?? {};
    const text = reportText(report);

    const { written } = attribute;
    if (written !== undefined) {
      if (text === reportText(written.report) && text === (this.#attributes.get(name) ?? null)) return;

      const isSameText = reportText({ ...report, figures: {} }) === reportText({ ...written.report, figures: {} });
      const waitMs = written.atMs + (isSameText && text !== null ? FIGURES_GAP_MS : MIN_GAP_MS) - this.#nowMs();
      // A withdrawal does not wait: after a stop, the node may be gone before a timer fires.
      const isWithdrawal = text === null && reportText(written.report) !== null;
      if (waitMs > 0 && !isWithdrawal && !isWorse(report, written.report)) {
        attribute.timer = setTimeout(() => this.#flush(name, attribute), waitMs).unref();
        return;
      }
    }

    attribute.written = { report, atMs: this.#nowMs() };
    this.#attributes.set(name, text);
  }

  /** Drops the reports that are not written yet. */
  close(): void {
    for (const { timer } of this.#states.values()) clearTimeout(timer);
  }
}
