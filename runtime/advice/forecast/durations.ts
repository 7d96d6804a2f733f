// Looks up how long detection, fencing and operations have taken in this cluster.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { historiesOf, recordedResult } from "../../model/history/entries.ts";
import type { StatusEvent } from "../../model/status/schema.ts";
import { WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { FenceDevice } from "../../services/fencer/devices.ts";
import type { GraphAction } from "../../services/transition.ts";
import type { Step } from "./types.ts";

export type Duration = Pick<Step, "durationMs" | "source">;

/** How long a fence waits before it calls its first device. The two values differ if the delay is random. */
export interface FenceDelay {
  readonly leastMs: number;
  readonly meanMs: number;
}

type Report = Pick<StatusReport, "cib" | "fencingHistory" | "detectionTimeoutMs">;

/** A duration is the median of this many recent ones. */
const SAMPLES = 5;
/** Other operations, such as notifications and probes, are not timed in the event history. */
const TIMED: ReadonlySet<string> = new Set(["start", "stop", "promote", "demote", "migrate_to", "migrate_from"]);
const UNRECORDED: Duration = { durationMs: 0, source: "none" };

export class Durations {
  readonly #report: Report;
  readonly #moment: Moment;
  /** Oldest first, by event code and subject. */
  readonly #samples = new Map<string, number[]>();

  /** `events`: oldest first. */
  constructor(report: Report, moment: Moment, events: readonly StatusEvent[]) {
    this.#report = report;
    this.#moment = moment;
    for (const { code, resource, node, durationMs, severity } of events) {
      if (durationMs === undefined) continue;
      // A clean departure needs no detection, and a fence that an operator has confirmed takes no time. Neither is a
      // sample.
      if (code === "departed" && severity !== "info" && durationMs > 0) this.#add(code, durationMs);
      else if (code === "fenced" && durationMs > 0) this.#add(`${code} ${node}`, durationMs);
      else if (resource !== undefined) this.#add(`${code} ${baseId(resource)}`, durationMs);
    }
    for (const state of nodeStates(report.cib)) {
      for (const history of historiesOf(state)) this.#addHistory(history);
    }
  }

  #add(key: string, durationMs: number): void {
    const samples = this.#samples.get(key);
    if (samples === undefined) this.#samples.set(key, [durationMs]);
    else samples.push(durationMs);
  }

  /**
   * Adds the last operations of an instance from the CIB, because the events of a large cluster do not reach back to
   * every start.
   */
  #addHistory(history: Element): void {
    for (const entry of history.children) {
      const { operation, "exec-time": time = "" } = entry.attributes;
      if (operation === "monitor" || recordedResult(entry) !== OCF.ok || !/^\d+$/.test(time)) continue;
      this.#add(`last-${operation} ${baseId(history.attributes["id"] ?? "")}`, Number(time));
    }
  }

  /** The median of the first list of samples that is not empty. */
  #recorded(...candidates: readonly (readonly number[] | undefined)[]): Duration | undefined {
    const recent = recentOf(candidates).sort((one, other) => one - other);
    const durationMs = recent[Math.floor(recent.length / 2)];
    return durationMs === undefined ? undefined : { durationMs: Math.round(durationMs), source: "recorded" };
  }

  /**
   * How long it takes to notice the loss of a node. The configured timeout is preferred to past losses: it may have
   * been changed since, and a killed process is noticed sooner than a dead machine.
   */
  detection(): Duration {
    const durationMs = this.#report.detectionTimeoutMs;
    if (durationMs !== undefined) return { durationMs, source: "configured" };
    return this.#recorded(this.#samples.get("departed")) ?? UNRECORDED;
  }

  /**
   * How long a fence takes with the delay that is configured now. A recorded duration includes the delay of its time,
   * so the present delay is normally not added. It is added if the duration is not a recorded one, or is too short to
   * have included it. `level`: the devices that would fence the node.
   */
  fence(node: string, level: readonly FenceDevice[], delay: FenceDelay): Duration {
    const { durationMs, source } = this.#pastFence(node, level);
    const hasDelay = source === "recorded" && durationMs >= delay.leastMs;
    return { durationMs: hasDelay ? Math.max(durationMs, delay.meanMs) : durationMs + delay.meanMs, source };
  }

  /** The duration of past fences of this node, or else of other nodes through the same devices. */
  #pastFence(node: string, level: readonly FenceDevice[]): Duration {
    const { cib, fencingHistory } = this.#report;
    const watchdogMs = level.some(({ type }) => type === WATCHDOG)
      ? watchdogUse(cib, this.#moment)?.totalMs
      : undefined;
    if (watchdogMs !== undefined) return { durationMs: watchdogMs, source: "configured" };

    const devices = level.map(({ id }) => id).join(",");
    const similar = fencingHistory
      .filter(({ state, action, device }) => state === "done" && action !== "on" && device === devices)
      .flatMap(({ durationMs }) => durationMs ?? []);
    return this.#recorded(this.#samples.get(`fenced ${node}`), similar) ?? UNRECORDED;
  }

  /** Undefined for an action that takes no time worth recording. */
  step({ kind, operation, primitive, node = "" }: GraphAction): Omit<Step, "beginMs"> | undefined {
    if (kind !== "resource" || primitive === undefined || primitive.class === "stonith" || !TIMED.has(operation))
      return undefined;
    const duration = this.#recorded(...this.#candidates(primitive.id, operation)) ?? UNRECORDED;
    return { action: operation, resource: primitive.id, node, ...duration };
  }

  /** How many recorded operations the estimated duration of this operation rests on. */
  samples(resource: string, operation: string): number {
    return recentOf(this.#candidates(resource, operation)).length;
  }

  /** The sources of samples for an operation, best first: the event history, then the last run in the CIB. */
  #candidates(resource: string, operation: string): (readonly number[] | undefined)[] {
    const id = baseId(resource);
    return [`${operation}-done ${id}`, `last-${operation} ${id}`].map((key) => this.#samples.get(key));
  }
}

/** The latest samples of the first source that has any. */
function recentOf(candidates: readonly (readonly number[] | undefined)[]): number[] {
  return candidates.find((samples) => samples !== undefined && samples.length > 0)?.slice(-SAMPLES) ?? [];
}
