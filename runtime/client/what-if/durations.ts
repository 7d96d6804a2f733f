// Looks up how long detection, fencing and operations have taken in this cluster.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { baseId } from "../../model/cib/resources.ts";
import { historiesOf } from "../../model/history/entries.ts";
import type { StatusEvent } from "../../model/status/schema.ts";
import { WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { FenceDevice } from "../../services/fencer/devices.ts";
import { recentMedian } from "../change/downtime.ts";
import type { Step } from "./types.ts";

export type Duration = Pick<Step, "durationMs" | "source">;

const UNRECORDED: Duration = { durationMs: 0, source: "none" };

export class Durations {
  readonly #report: StatusReport;
  readonly #moment: Moment;
  /** Oldest first, by event code and subject. */
  readonly #samples = new Map<string, number[]>();

  /** `events`: oldest first. */
  constructor(report: StatusReport, moment: Moment, events: readonly StatusEvent[]) {
    this.#report = report;
    this.#moment = moment;
    for (const { code, resource, node, durationMs, severity } of events) {
      if (durationMs === undefined) continue;
      // A node that leaves is not detected, and a fence that an operator has confirmed takes no time.
      if (code === "departed" && severity !== "info" && durationMs > 0) this.#add(code, durationMs);
      else if (code === "fenced" && durationMs > 0) this.#add(`${code} ${node}`, durationMs);
      else if (resource !== undefined) this.#add(`${code} ${baseId(resource)}`, durationMs);
    }
    for (const state of childrenNamed(childNamed(report.cib, "status"), "node_state")) {
      for (const history of historiesOf(state)) this.#addHistory(history);
    }
  }

  #add(key: string, durationMs: number): void {
    const samples = this.#samples.get(key);
    if (samples === undefined) this.#samples.set(key, [durationMs]);
    else samples.push(durationMs);
  }

  /** The events of a large cluster do not reach back to every start, but the CIB has the last operation of each instance. */
  #addHistory(history: Element): void {
    for (const { attributes } of history.children) {
      const { operation, "rc-code": result, "exec-time": time = "" } = attributes;
      if (operation === "monitor" || result !== "0" || !/^\d+$/.test(time)) continue;
      this.#add(`last-${operation} ${baseId(history.attributes["id"] ?? "")}`, Number(time));
    }
  }

  #recorded(...candidates: readonly (readonly number[] | undefined)[]): Duration | undefined {
    const durationMs = recentMedian(candidates.find((samples) => samples !== undefined && samples.length > 0) ?? []);
    return durationMs === undefined ? undefined : { durationMs: Math.round(durationMs), source: "recorded" };
  }

  /** The timeout comes first: it may have been changed since the last failure, and a killed process is noticed sooner than a dead machine. */
  detection(): Duration {
    const durationMs = this.#report.detectionTimeoutMs;
    if (durationMs !== undefined) return { durationMs, source: "configured" };
    return this.#recorded(this.#samples.get("departed")) ?? UNRECORDED;
  }

  /** By the fences of this node, or else of others through the same devices. */
  fence(node: string, level: readonly FenceDevice[]): Duration {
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

  operation(resource: string, operation: string): Duration {
    const id = baseId(resource);
    const samples = [`${operation}-done ${id}`, `last-${operation} ${id}`].map((key) => this.#samples.get(key));
    return this.#recorded(...samples) ?? UNRECORDED;
  }
}
