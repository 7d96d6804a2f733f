// Detects services that should run and do not. No operation fails when a service has no eligible node, so only the
// status shows it. The coordinator computes it incrementally, while idle, after the histories or the configuration have
// changed.

import { childNamed, childrenNamed, type Element, sameElements } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { propertiesIn } from "../../model/cib/properties.ts";
import { Configured } from "../../model/status/configured.ts";
import { isLeaf } from "../../model/status/kinds.ts";
import type { ResourceStatus } from "../../model/status/schema.ts";
import { statusSteps } from "../../model/status.ts";
import type { Steps } from "../../model/steps.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";

/** An idle cluster may still wait for a first ping result, or for replicas to elect a primary. */
export const OUTAGE_DELAY_MS = 30_000;
/** Debounces changes. */
const CHECK_DELAY_MS = 2_000;
/** Limits one step of the machine to some milliseconds. */
const STEPS_AT_ONCE = 8;

/** A top-level resource that is down. */
export interface Outage {
  readonly resource: string;
  /** "does not run", "has no promoted instance" */
  readonly reason: string;
}

export interface OutageInput {
  readonly cib: Element;
  readonly standing: QuorumState;
  /** No transition is in progress. */
  readonly isIdle: boolean;
  readonly epochMs: number;
  readonly zoneMinutes: ZoneOffset;
}

/** Reports each outage once. */
export class Outages {
  /** The CIB sections of the current or last check. */
  #parts: readonly Element[] = [];
  #checkAtMs: number | undefined;
  #check: Steps<Outage[]> | undefined;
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
    this.#check = undefined;
    this.#down.clear();
  }

  due(input: OutageInput, nowMs: number): Outage[] {
    const parts = relevantParts(input.cib);
    if (!sameElements(parts, this.#parts)) this.#checkAtMs ??= nowMs + CHECK_DELAY_MS;
    if (this.#checkAtMs !== undefined && this.#checkAtMs <= nowMs) {
      if (this.#check === undefined && input.isIdle) {
        this.#parts = parts;
        this.#check = outagesOf(input);
      }
      this.#advance(nowMs);
      if (!sameElements(parts, this.#parts)) this.#checkAtMs ??= nowMs + CHECK_DELAY_MS;
    }
    if (this.#checkAtMs !== undefined) return [];
    const due = [...this.#down.values()].filter(({ dueMs }) => dueMs !== undefined && dueMs <= nowMs);
    for (const entry of due) entry.dueMs = undefined;
    return due.map(({ outage }) => outage);
  }

  #advance(nowMs: number): void {
    this.#checkAtMs = nowMs + (this.#check === undefined ? CHECK_DELAY_MS : 1);
    for (let count = 0; count < STEPS_AT_ONCE && this.#check !== undefined; count += 1) {
      const step = this.#check.next();
      if (!step.done) continue;
      const entryOf = (outage: Outage) => this.#down.get(outage.resource) ?? { outage, dueMs: nowMs + OUTAGE_DELAY_MS };
      this.#down = new Map(step.value.map((outage) => [outage.resource, entryOf(outage)]));
      this.#check = undefined;
      this.#checkAtMs = undefined;
    }
  }
}

/** Without the node attributes, which change with each report of a monitor. */
function relevantParts(cib: Element): Element[] {
  const states = childrenNamed(childNamed(cib, "status"), "node_state");
  return [...childrenNamed(cib, "configuration"), ...states.flatMap((state) => childrenNamed(state, "lrm"))];
}

function* outagesOf({ cib, standing, epochMs, zoneMinutes }: OutageInput): Steps<Outage[]> {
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
