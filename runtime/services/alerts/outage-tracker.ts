// Decides when to alert about an outage: a service that should run and does not.
//
// If a service has no eligible node, no operation fails, so only the status shows the outage. After the histories or
// the configuration have changed, the coordinator waits until it is idle, and then asks its host which services are
// down (outages.ts).

import { childrenNamed, type Element, sameElements } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import type { OutagesFound } from "../messages.ts";
import type { ProblemList } from "./problems/list.ts";
import { HOLD_MS, type Instant } from "./problems/pages.ts";

/** Debounces changes. */
const CHECK_DELAY_MS = 2_000;
/** A query without a response is repeated after this time. */
const RETRY_MS = 60_000;
/** Further simultaneous outages are only counted, in the last alert. */
export const MAX_OUTAGE_ALERTS = 5;

export type Outage = OutagesFound["outages"][number];

/** Each coordinator reports an outage once. Those with an alert of their own are in the list of problems. */
export class Outages {
  readonly #list: ProblemList;
  /** The CIB sections of the current or last check. */
  #parts: readonly Element[] = [];
  #checkAtMs: number | undefined;
  /** The CIB of the open query. */
  #queried: Element | undefined;
  /** The current outages, by resource. `dueMs` is undefined once the outage is reported. */
  #down = new Map<string, { readonly outage: Outage; dueMs: number | undefined }>();

  constructor(list: ProblemList) {
    this.#list = list;
  }

  deadlineMs(): number | undefined {
    let first = this.#checkAtMs;
    if (first === undefined) for (const { dueMs } of this.#down.values()) first = earliest(first, dueMs);
    return first;
  }

  reset(): void {
    this.#parts = [];
    this.#checkAtMs = undefined;
    this.#queried = undefined;
    this.#down.clear();
  }

  /** True if a query about this CIB must be sent now. `isIdle`: no transition is in progress. */
  beginCheck(cib: Element, isIdle: boolean, nowMs: number): boolean {
    const parts = relevantParts(cib);
    if (!sameElements(parts, this.#parts)) this.#checkAtMs ??= nowMs + CHECK_DELAY_MS;
    if (this.#checkAtMs === undefined || this.#checkAtMs > nowMs) return false;

    this.#checkAtMs = nowMs + (isIdle ? RETRY_MS : CHECK_DELAY_MS);
    if (!isIdle) return false;
    this.#parts = parts;
    this.#queried = cib;
    return true;
  }

  due({ nowMs, epochMs }: Instant): Outage[] {
    if (this.#checkAtMs !== undefined) return [];
    const due = [...this.#down.values()].filter(({ dueMs }) => dueMs !== undefined && dueMs <= nowMs);
    for (const entry of due) entry.dueMs = undefined;
    for (const { resource: key, reason: text } of due.slice(0, MAX_OUTAGE_ALERTS).map(({ outage }) => outage))
      this.#list.begin({ kind: "outage", key, code: "resource-stopped", level: 2, title: "", text }, epochMs);
    return due.map(({ outage }) => outage);
  }

  /** Returns the resources whose outage had an alert, and has ended. */
  endCheck({ cib, outages }: OutagesFound, { nowMs, epochMs }: Instant): string[] {
    if (cib !== this.#queried) return [];

    const entryOf = (outage: Outage) => this.#down.get(outage.resource) ?? { outage, dueMs: nowMs + HOLD_MS };
    const alerted = this.#list.open("outage");
    const isAlerted = (resource: string) => alerted.some(({ key }) => key === resource);
    const counted = outages.filter(({ resource, isUnmanaged }) => !isUnmanaged || isAlerted(resource));
    this.#down = new Map(counted.map((outage) => [outage.resource, entryOf(outage)]));
    this.#queried = undefined;
    this.#checkAtMs = undefined;

    const ended = alerted.filter(({ key }) => !this.#down.has(key));
    for (const entry of ended) this.#list.end(entry, epochMs);
    // An all-clear must not hide the outages that were only counted.
    for (const [resource, entry] of ended.length > 0 ? this.#down : []) if (!isAlerted(resource)) entry.dueMs ??= nowMs;
    return ended.map(({ key }) => key);
  }
}

/**
 * The parts of the CIB whose change triggers a check. Node attributes are left out, because they change with each
 * report of a monitor.
 */
function relevantParts(cib: Element): Element[] {
  return [...childrenNamed(cib, "configuration"), ...nodeStates(cib).flatMap((state) => childrenNamed(state, "lrm"))];
}
