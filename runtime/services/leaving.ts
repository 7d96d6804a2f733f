// Graceful shutdown: decides when a node that was asked to stop may leave, and whether it leaves cleanly.

import type { Element } from "../kernel/cib/element.ts";
import { earliest } from "../kernel/machine.ts";
import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import { isBugInjected, type Plantable } from "../kernel/planted-fault.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { endsWithAll } from "../model/records/cluster-stop.ts";
import { nodeState, transientAttribute } from "./attributes/edits.ts";
import type { Scheduler } from "./controller/effects.ts";
import { leavingWords } from "./controller/messages.ts";
import { activeResources } from "./controller/status/history.ts";
import { busyNodes, INCARNATION, isLeaving } from "./controller/status/node-states.ts";
import type { Parts } from "./parts.ts";
import type { ScheduleOptions } from "./scheduler/result.ts";

/** How long a leaving node waits for its queued alerts. */
export const LAST_ALERTS_MS = 2_000;

/** Shutdown requests within this time are planned together, so that services do not move to a node that stops a moment later. */
export const STOPPED_TOGETHER_MS = 1000;

export interface LeavingConfig extends Plantable {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly schedule: Scheduler;
}

/** How a node exits. Without `farewell`, the others fence it before they recover anything. */
export interface Departure {
  readonly code: number;
  readonly text: string;
  readonly farewell: boolean;
  /** Kill the services that are still running. */
  readonly withServices?: boolean;
}

export interface LeavingParts {
  readonly kernel: Pick<Parts["kernel"], "cib" | "standing">;
  readonly controller: Pick<Parts["controller"], "letsGo">;
  readonly executor: Pick<Parts["executor"], "active" | "inFlight">;
  readonly alerts: Pick<Parts["alerts"], "busy">;
  readonly watchdogs: Pick<Parts["watchdogs"], "wouldStrand">;
}

export class Leaving {
  readonly #config: LeavingConfig;
  readonly #name: string;
  readonly #parts: LeavingParts;
  #askedSinceMs: number | undefined;
  /** Since when only alerts delay the exit. */
  #lastAlertsSinceMs: number | undefined;
  readonly #options: () => ScheduleOptions;
  /** Caches whether the plan for this CIB stops something here. */
  #planned: { readonly cib: Element; readonly isBusy: boolean } | undefined;

  constructor(config: LeavingConfig, name: string, parts: LeavingParts, options: () => ScheduleOptions) {
    this.#config = config;
    this.#name = name;
    this.#parts = parts;
    this.#options = options;
  }

  /** Returns false if a shutdown was already requested. */
  begin(nowMs: number): boolean {
    if (this.#askedSinceMs !== undefined) return false;
    this.#askedSinceMs = nowMs;
    return true;
  }

  /** True if `systole cluster stop` requires this node to shut down, and it has not begun. */
  get isDue(): boolean {
    const { self, incarnation } = this.#config;
    return this.#askedSinceMs === undefined && endsWithAll(this.#parts.kernel.cib, self, incarnation);
  }

  /** The coordinator clears the shutdown request of a node that it has lost, so a node that returns must repeat it. */
  get isForgotten(): boolean {
    if (this.#askedSinceMs === undefined) return false;
    const { kernel } = this.#parts;
    const id = `${this.#config.self}`;
    const state = nodeState(kernel.cib, id)?.attributes;
    const isOnline = state?.["in_ccm"] === "true" && state[INCARNATION] === `${this.#config.incarnation}`;
    return isOnline && (transientAttribute(kernel.cib, id, "shutdown") ?? "0") === "0";
  }

  deadlineMs(nowMs: number): number | undefined {
    return this.isDue ? nowMs : earliest(this.#escalationMs(), this.#lastAlertsMs(nowMs));
  }

  /**
   * Only the coordinator can release a node, through its <node_state> and after probing it: the node cannot know what an earlier incarnation left running.
   * Without a release it exits uncleanly, and at once if no other node depends on it.
   */
  decide(nowMs: number): Departure | undefined {
    const { kernel, executor, watchdogs } = this.#parts;
    const isAsked = this.#askedSinceMs !== undefined;
    const state = nodeState(kernel.cib, `${this.#config.self}`);
    const isTakenIn = state?.attributes[INCARNATION] === `${this.#config.incarnation}`;
    const isLetGo = isTakenIn && isLeaving(state);
    if (!isLetGo && !isAsked) return undefined;
    const standing = kernel.standing?.established === true ? kernel.standing : undefined;
    const { active } = executor;
    const isIdle = this.#runsOnlyWhatStays(active) && this.#lastAlertsAreOut(nowMs);
    const isHeedless = isAsked && isBugInjected(this.#config, "leave-with-resources");
    if (isHeedless || (standing !== undefined && isLetGo && isIdle && !watchdogs.wouldStrand)) {
      return { code: 0, text: leavingWords(this.#name, active), farewell: true };
    }
    if (!isAsked) return undefined;
    const others = standing?.view.members.filter(({ id }) => id !== this.#config.self);
    const isCountedOn =
      isTakenIn && others?.every(({ id, incarnation }) => endsWithAll(kernel.cib, id, incarnation)) !== true;
    if (standing?.primary === false && !isCountedOn && isIdle) {
      const text = `${this.#name} has no quorum, and no other node depends on it, so it stops at once`;
      return { code: 0, text, farewell: false };
    }
    return (this.#escalationMs() ?? Number.POSITIVE_INFINITY) > nowMs ? undefined : this.#givenUp(active);
  }

  /** In maintenance, services may keep running, provided that the status lists them for the others. */
  #runsOnlyWhatStays(active: readonly string[]): boolean {
    const { kernel, controller, executor } = this.#parts;
    if (active.length === 0) return true;
    const id = `${this.#config.self}`;
    if (executor.inFlight.length > 0 || !(isLeaving(nodeState(kernel.cib, id)) || controller.letsGo(this.#config.self)))
      return false;
    const known = new Set(activeResources(kernel.cib, id));
    return active.every((resource) => known.has(resource)) && !this.#hasToStop(kernel.cib, id);
  }

  /** Maintenance may have ended since the release; then the coordinator will stop the services first. */
  #hasToStop(cib: Element, id: string): boolean {
    if (this.#planned?.cib !== cib) {
      this.#planned = { cib, isBusy: busyNodes(this.#config.schedule(cib, this.#options()).graph).has(id) };
    }
    return this.#planned.isBusy;
  }

  #givenUp(active: readonly string[]): Departure {
    const waited = this.#parts.watchdogs.wouldStrand
      ? "a node that loses quorum with it has not disarmed its watchdog"
      : "the coordinator has not released it";
    const still = active.length === 0 ? waited : `${active.join(", ")} may still run there`;
    const text = `The time for a graceful shutdown (shutdown-escalation) is over and ${still}; ${this.#name} stops now. The other nodes will fence it before they start its resources.`;
    return { code: 1, text, farewell: false };
  }

  #escalationMs(): number | undefined {
    if (this.#askedSinceMs === undefined) return undefined;
    const { nowEpochSeconds, timeZoneOffsetMinutes: zoneMinutes = 0 } = this.#options();
    return (
      this.#askedSinceMs + propertiesOf(this.#parts.kernel.cib, { nowEpochSeconds, zoneMinutes }).shutdownEscalationMs
    );
  }

  /** The end of the wait for alerts, while it lasts. */
  #lastAlertsMs(nowMs: number): number | undefined {
    const untilMs = this.#lastAlertsSinceMs === undefined ? undefined : this.#lastAlertsSinceMs + LAST_ALERTS_MS;
    return untilMs !== undefined && untilMs > nowMs ? untilMs : undefined;
  }

  #lastAlertsAreOut(nowMs: number): boolean {
    if (!this.#parts.alerts.busy) return true;
    this.#lastAlertsSinceMs ??= nowMs;
    return this.#lastAlertsMs(nowMs) === undefined;
  }
}
