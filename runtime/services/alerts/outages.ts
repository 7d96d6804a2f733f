// Detects services that should run and do not. No operation fails when a service has no eligible node, so only the
// status shows it. The coordinator asks its host for it, while idle, after the histories or the configuration have
// changed.

import { childrenNamed, type Element, sameElements } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { propertiesIn } from "../../model/cib/properties.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { Configured } from "../../model/status/configured.ts";
import { isLeaf } from "../../model/status/kinds.ts";
import type { ResourceStatus } from "../../model/status/schema.ts";
import { statusSteps } from "../../model/status.ts";
import type { Steps } from "../../model/steps.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";
import type { OutageQuery, OutagesFound } from "../messages.ts";

/** An idle cluster may still wait for a first ping result, or for replicas to elect a primary. */
export const OUTAGE_DELAY_MS = 30_000;
/** Debounces changes. */
const CHECK_DELAY_MS = 2_000;
/** A query without a response is repeated after this time. */
const RETRY_MS = 60_000;

export type Outage = OutagesFound["outages"][number];

/** Reports each outage once. */
export class Outages {
  /** The CIB sections of the current or last check. */
  #parts: readonly Element[] = [];
  #checkAtMs: number | undefined;
  /** The CIB of the open query. */
  #queried: Element | undefined;
  /** By resource. `dueMs` is undefined once it is reported. */
  #down = new Map<string, { readonly outage: Outage; dueMs: number | undefined }>();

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

  due(nowMs: number): Outage[] {
    if (this.#checkAtMs !== undefined) return [];
    const due = [...this.#down.values()].filter(({ dueMs }) => dueMs !== undefined && dueMs <= nowMs);
    for (const entry of due) entry.dueMs = undefined;
    return due.map(({ outage }) => outage);
  }

  endCheck({ cib, outages }: OutagesFound, nowMs: number): void {
    if (cib !== this.#queried) return;
    const entryOf = (outage: Outage) => this.#down.get(outage.resource) ?? { outage, dueMs: nowMs + OUTAGE_DELAY_MS };
    this.#down = new Map(outages.map((outage) => [outage.resource, entryOf(outage)]));
    this.#queried = undefined;
    this.#checkAtMs = undefined;
  }
}

/** Without the node attributes, which change with each report of a monitor. */
function relevantParts(cib: Element): Element[] {
  return [...childrenNamed(cib, "configuration"), ...nodeStates(cib).flatMap((state) => childrenNamed(state, "lrm"))];
}

export function* findOutages({ cib, standing, epochMs }: OutageQuery, zoneMinutes: ZoneOffset = 0): Steps<Outage[]> {
  const configuration = configurationAt(cib, momentAt(epochMs, zoneMinutes));
  const { maintenance, stopAll } = propertiesIn(configuration);
  if (maintenance || stopAll) return [];

  const { resources } = yield* statusSteps(cib, standing, { epochMs, zoneMinutes });
  const { primitives } = yield* Configured.of(configuration);
  return resources.flatMap((resource): Outage[] => {
    const members = primitivesOf(resource);
    // The members of a group that follow a disabled one are stopped on purpose, too.
    const disabledAt = members.findIndex(({ disabled }) => disabled);
    const wanted = members.slice(0, disabledAt < 0 ? undefined : disabledAt).filter(({ id, managed, maintenance }) => {
      const primitive = primitives.get(id);
      if (resource.kind === "bundle") return primitive?.isManaged ?? (managed && !maintenance);
      return primitive?.isManaged === true && primitive.isProbed;
    });

    const down = wanted.find(({ activities }) => activities.every(({ role, failed }) => role === "Stopped" || failed));
    if (down !== undefined)
      return [
        { resource: resource.id, reason: down === resource ? "does not run" : `does not run: ${down.id} is down` },
      ];

    const promotable = wanted.filter(({ id }) => primitives.get(id)?.wantsPromotion === true);
    const isPromoted = promotable.some(({ activities }) => activities.some(({ role }) => role === "Promoted"));
    return promotable.length === 0 || isPromoted ? [] : [{ resource: resource.id, reason: "has no promoted instance" }];
  });
}

function primitivesOf(resource: ResourceStatus): ResourceStatus[] {
  return isLeaf(resource) ? [resource] : resource.members.flatMap(primitivesOf);
}
