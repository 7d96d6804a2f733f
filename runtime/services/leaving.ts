// How a node that was asked to stop leaves: whom and what it waits for, and when it goes without a farewell.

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

/** A node that leaves waits so long for what it has still to tell: the stops of its own resources, mostly. */
export const LAST_ALERTS_MS = 2_000;

/**
 * Nodes that are asked to stop within this time are planned for together. Otherwise services would move to a node that stops a moment later.
 */
export const STOPPED_TOGETHER_MS = 1000;

/** Which node leaves. */
export interface LeavingConfig extends Plantable {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly schedule: Scheduler;
}

/** How a node ends. Without a farewell the others fence it before they recover anything. */
export interface Departure {
  readonly code: number;
  readonly text: string;
  readonly farewell: boolean;
  /** What has not stopped here is killed with it. */
  readonly withServices?: boolean;
}

/** What it looks at. */
export interface LeavingParts {
  readonly kernel: Pick<Parts["kernel"], "cib" | "standing">;
  readonly controller: Pick<Parts["controller"], "letsGo">;
  readonly executor: Pick<Parts["executor"], "active" | "inFlight">;
  readonly alerts: Pick<Parts["alerts"], "busy">;
  readonly watchdogs: Pick<Parts["watchdogs"], "wouldStrand">;
}

/** Decides when this node may go. */
export class Leaving {
  readonly #config: LeavingConfig;
  readonly #name: string;
  readonly #parts: LeavingParts;
  #askedSinceMs: number | undefined;
  /** When nothing but alerts was left to be done before it leaves. */
  #lastAlertsSinceMs: number | undefined;
  readonly #options: () => ScheduleOptions;
  /** Whether something here is to be stopped, by the last CIB that this was asked of. */
  #planned: { readonly cib: Element; readonly isBusy: boolean } | undefined;

  constructor(config: LeavingConfig, name: string, parts: LeavingParts, options: () => ScheduleOptions) {
    this.#config = config;
    this.#name = name;
    this.#parts = parts;
    this.#options = options;
  }

  /** The node was asked to stop; false when it was asked before. */
  begin(nowMs: number): boolean {
    if (this.#askedSinceMs !== undefined) return false;
    this.#askedSinceMs = nowMs;
    return true;
  }

  /** It ends with all others (`systole cluster stop`), and nobody has asked it by itself. */
  get isDue(): boolean {
    const { self, incarnation } = this.#config;
    return this.#askedSinceMs === undefined && endsWithAll(this.#parts.kernel.cib, self, incarnation);
  }

  /** The coordinator clears the request of a node that it has lost. When the node is back, it has to ask again. */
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
   * The coordinator lets a node go by what it writes into its <node_state>, once it has had everything there looked for. Nobody else can
   * vouch for the node: of what an earlier life of it left running it does not know itself. Without that it goes without a farewell: at
   * once where nobody counts on it, because no other shares its view, all others there end as well, or none has taken it in.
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

  /**
   * In maintenance nothing is stopped. When the coordinator lets the node go all the same, what runs there stays, if the status names it: that is
   * how the others know.
   */
  #runsOnlyWhatStays(active: readonly string[]): boolean {
    const { kernel, controller, executor } = this.#parts;
    if (active.length === 0) return true;
    const id = `${this.#config.self}`;
    if (executor.inFlight.length > 0 || !(isLeaving(nodeState(kernel.cib, id)) || controller.letsGo(this.#config.self)))
      return false;
    const known = new Set(activeResources(kernel.cib, id));
    return active.every((resource) => known.has(resource)) && !this.#hasToStop(kernel.cib, id);
  }

  /** The maintenance may have ended since the coordinator let the node go: then it wants everything stopped first, and will say so. */
  #hasToStop(cib: Element, id: string): boolean {
    if (this.#planned?.cib !== cib) {
      this.#planned = { cib, isBusy: busyNodes(this.#config.schedule(cib, this.#options()).graph).has(id) };
    }
    return this.#planned.isBusy;
  }

  #givenUp(active: readonly string[]): Departure {
    const waited = this.#parts.watchdogs.wouldStrand
      ? "a node that loses quorum with it has not disarmed its watchdog"
      : "the coordinator has not let it go";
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

  /** Until when it waits for its last alerts; undefined while, or once, it does not. */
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
