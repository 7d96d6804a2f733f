// Graceful shutdown: decides when a node that was asked to stop may leave, and whether it leaves cleanly.
//
// Normally the coordinator first stops or moves the node's services, and then releases the node: it marks the node as
// leaving in its <node_state>.

import type { Element } from "../kernel/cib/element.ts";
import { earliest } from "../kernel/machine.ts";
import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { configuredNode } from "../model/cib/sections.ts";
import { nodeState } from "../model/cib/status-section.ts";
import { mustExit } from "../model/records/cluster-stop.ts";
import { transientAttribute } from "./attributes/edits.ts";
import type { Scheduler } from "./controller/effects.ts";
import { formatLeaving } from "./controller/messages.ts";
import { activeResources, unreadableResources } from "./controller/status/history.ts";
import { busyNodes, INCARNATION, isLeaving } from "./controller/status/node-states.ts";
import type { Router } from "./router.ts";
import type { ScheduleOptions } from "./scheduler/mod.ts";

/** How long a leaving node waits for its queued alerts. */
export const LAST_ALERTS_MS = 2_000;

/**
 * Shutdown requests within this time are planned together, so that services do not move to a node that stops a moment
 * later.
 */
export const STOPPED_TOGETHER_MS = 1000;

/** EX_CONFIG of sysexits.h. */
const CONFIG_EXIT = 78;

export interface ShutdownConfig {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly schedule: Scheduler;
}

/** How a node exits. Without `leavesCleanly`, the others fence it before they recover anything. */
export interface NodeExit {
  readonly code: number;
  readonly text: string;
  readonly leavesCleanly: boolean;
  /** Kill the services that are still running. */
  readonly withServices?: boolean;
  /** The node was removed from the cluster, or replaced. */
  readonly isRemoved?: boolean;
}

export interface ShutdownDeps {
  readonly kernel: Pick<Router["kernel"], "cib" | "standing">;
  readonly controller: Pick<Router["controller"], "mayLeave">;
  readonly executor: Pick<Router["executor"], "active" | "inFlight">;
  readonly alerts: Pick<Router["alerts"], "busy">;
  readonly watchdogs: Pick<Router["watchdogs"], "wouldStrand">;
}

export class Shutdown {
  readonly #config: ShutdownConfig;
  readonly #name: string;
  readonly #deps: ShutdownDeps;
  #requestedMs: number | undefined;
  /** The message for the exit of a removed node. Set while that node first stops its services. */
  #dismissal: string | undefined;
  /** The time since which only undelivered alerts have delayed the exit. */
  #lastAlertsSinceMs: number | undefined;
  readonly #options: () => ScheduleOptions;
  /** Caches whether the plan for this CIB stops something here. */
  #planned: { readonly cib: Element; readonly isBusy: boolean } | undefined;

  constructor(config: ShutdownConfig, name: string, deps: ShutdownDeps, options: () => ScheduleOptions) {
    this.#config = config;
    this.#name = name;
    this.#deps = deps;
    this.#options = options;
  }

  /** Returns false if a shutdown was already requested. */
  begin(nowMs: number): boolean {
    if (this.#requestedMs !== undefined) return false;
    this.#requestedMs = nowMs;
    return true;
  }

  /**
   * Returns the exit of a node that is not allowed to be a member. A removed node that is alone in the unfenced mode
   * runs services, which nobody else would stop. Such a node shuts down gracefully first, and the result is undefined.
   */
  dismiss(code: string, text: string): NodeExit | undefined {
    const stopsServices = this.#dismissal !== undefined || this.#deps.kernel.standing?.unfenced === true;
    const isRemoved = code === "node-removed";
    if (!isRemoved || !stopsServices) return this.#dismissed(text, isRemoved);

    this.#dismissal = text;
    return undefined;
  }

  #dismissed(text: string, isRemoved: boolean): NodeExit {
    const { active } = this.#deps.executor;
    const left = active.length === 0 ? "" : ` Stop what may still run here: ${active.join(", ")}.`;
    return { code: CONFIG_EXIT, text: `${text}${left}`, leavesCleanly: true, ...(isRemoved && { isRemoved }) };
  }

  /** True if `systole cluster stop` or its removal requires this node to shut down, and it has not begun. */
  get isDue(): boolean {
    const { self, incarnation } = this.#config;
    if (this.#requestedMs !== undefined) return false;
    return this.#dismissal !== undefined || mustExit(this.#deps.kernel.cib, self, incarnation);
  }

  /**
   * True if this node is shutting down, but its `shutdown` attribute is not set. The coordinator clears that attribute
   * when it loses a node, so a node that returns must set it again.
   */
  get isForgotten(): boolean {
    if (this.#requestedMs === undefined) return false;
    const { kernel } = this.#deps;
    const id = `${this.#config.self}`;
    const state = nodeState(kernel.cib, id)?.attributes;
    const isOnline = state?.["in_ccm"] === "true" && state[INCARNATION] === `${this.#config.incarnation}`;
    return isOnline && (transientAttribute(kernel.cib, id, "shutdown") ?? "0") === "0";
  }

  deadlineMs(nowMs: number): number | undefined {
    return this.isDue ? nowMs : earliest(this.#escalationMs(), this.#lastAlertsMs(nowMs));
  }

  /** True once shutdown-escalation has passed. */
  isOverdue(nowMs: number): boolean {
    return (this.#escalationMs() ?? Number.POSITIVE_INFINITY) <= nowMs;
  }

  decide(nowMs: number): NodeExit | undefined {
    const exit = this.#departure(nowMs);
    return exit === undefined || this.#dismissal === undefined ? exit : this.#dismissed(this.#dismissal, true);
  }

  /**
   * The exit, if the node may or must exit now.
   *
   * A clean exit needs the release by the coordinator, which probes the node first: the node itself cannot know what an
   * earlier incarnation left running. Without a release, the node exits uncleanly: at once if no other node depends on
   * it, and otherwise after shutdown-escalation.
   */
  #departure(nowMs: number): NodeExit | undefined {
    const { kernel, executor, watchdogs } = this.#deps;
    const isRequested = this.#requestedMs !== undefined;
    const state = nodeState(kernel.cib, `${this.#config.self}`);
    const isAdmitted = state?.attributes[INCARNATION] === `${this.#config.incarnation}`;
    const isReleased = isAdmitted && isLeaving(state);
    if (!isReleased && !isRequested) return undefined;

    const quorumState = kernel.standing?.established === true ? kernel.standing : undefined;
    const { active } = executor;
    const isIdle = this.#runsOnlyWhatStays(active) && this.#lastAlertsAreOut(nowMs);
    if (quorumState !== undefined && isReleased && isIdle && !watchdogs.wouldStrand) {
      const unknown = unreadableResources(kernel.cib, `${this.#config.self}`);
      return { code: 0, text: formatLeaving(this.#name, active, unknown), leavesCleanly: true };
    }

    if (!isRequested) return undefined;
    if (kernel.standing === undefined) {
      const text = `${this.#name} has not joined the cluster, so it stops at once, and stops no service`;
      return { code: 0, text, leavesCleanly: false };
    }

    const others = quorumState?.view.members.filter(({ id }) => id !== this.#config.self);
    // Only a primary view writes <nodes>, and no plan releases a node that is missing there.
    const isPlanned = isAdmitted && configuredNode(kernel.cib, `${this.#config.self}`) !== undefined;
    // The others count on this node if a plan could release it, and some other member is not itself exiting for
    // `systole cluster stop`.
    const isCountedOn =
      isPlanned && others?.every(({ id, incarnation }) => mustExit(kernel.cib, id, incarnation)) !== true;
    if (quorumState?.primary === false && !isCountedOn && isIdle) {
      const text = `${this.#name} has no quorum, and no other node depends on it, so it stops at once`;
      return { code: 0, text, leavesCleanly: false };
    }
    return this.isOverdue(nowMs) ? this.#escalate(active) : undefined;
  }

  /**
   * True if nothing here has to stop before the exit. In maintenance, services may keep running, provided that the
   * status lists them for the other nodes.
   */
  #runsOnlyWhatStays(active: readonly string[]): boolean {
    const { kernel, controller, executor } = this.#deps;
    if (active.length === 0) return true;
    const id = `${this.#config.self}`;
    if (
      executor.inFlight.length > 0 ||
      !(isLeaving(nodeState(kernel.cib, id)) || controller.mayLeave(this.#config.self))
    )
      return false;
    const known = new Set(activeResources(kernel.cib, id));
    return active.every((resource) => known.has(resource)) && !this.#hasToStop(kernel.cib, id);
  }

  /** True if a plan for this CIB has work on the node, as when maintenance has ended since the release. */
  #hasToStop(cib: Element, id: string): boolean {
    if (this.#planned?.cib !== cib) {
      this.#planned = { cib, isBusy: busyNodes(this.#config.schedule(cib, this.#options()).graph).has(id) };
    }
    return this.#planned.isBusy;
  }

  #escalate(active: readonly string[]): NodeExit {
    const waited = this.#deps.watchdogs.wouldStrand
      ? "a node that loses quorum with it has not disarmed its watchdog"
      : "the coordinator has not released it";
    const still = active.length === 0 ? waited : `${active.join(", ")} may still run there`;
    const text = `The time for a graceful shutdown (shutdown-escalation) is over and ${still}; ${this.#name} stops now. The other nodes will fence it before they start its resources.`;
    return { code: 1, text, leavesCleanly: false };
  }

  #escalationMs(): number | undefined {
    if (this.#requestedMs === undefined) return undefined;
    const { nowEpochSeconds, timeZoneOffsetMinutes: zoneMinutes = 0 } = this.#options();
    return (
      this.#requestedMs + propertiesOf(this.#deps.kernel.cib, { nowEpochSeconds, zoneMinutes }).shutdownEscalationMs
    );
  }

  /** The end of the wait for alerts, while it lasts. */
  #lastAlertsMs(nowMs: number): number | undefined {
    const untilMs = this.#lastAlertsSinceMs === undefined ? undefined : this.#lastAlertsSinceMs + LAST_ALERTS_MS;
    return untilMs !== undefined && untilMs > nowMs ? untilMs : undefined;
  }

  #lastAlertsAreOut(nowMs: number): boolean {
    if (!this.#deps.alerts.busy) return true;
    this.#lastAlertsSinceMs ??= nowMs;
    return this.#lastAlertsMs(nowMs) === undefined;
  }
}
