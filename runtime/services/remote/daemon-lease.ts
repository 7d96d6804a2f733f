// The daemon's end of a remote node's watchdog lease: a permission to run services for a limited time, which members
// renew. When the lease ends, the watchdog resets the machine, unless nothing runs on it.
//
// The promise is the cluster's record that the node resets itself in this way. See docs/internals/remote-nodes.md.

import { earliest } from "../../kernel/machine.ts";
import { given } from "../../kernel/objects.ts";
import type { WatchdogDevice } from "../../kernel/watchdog/types.ts";
import type { DaemonEffect, LinkId } from "./contract.ts";
import { LEASE_REQUEST_INTERVAL_MS, type LeaseOrder } from "./lease-contract.ts";

const REQUESTS_PER_LEASE = 8;
const FEEDS_PER_TIMEOUT = 6;
/**
 * The delay before a lease of a new length is reported. It is not 0, because two members may disagree about the length
 * for a while.
 */
const CONFIRMATION_DELAY_MS = 50;
/** The interval between attempts to arm an unusable watchdog, whose driver may have been loaded since. */
const ARM_RETRY_MS = 60_000;

export interface DaemonLeaseDeps {
  /** A service may be running. */
  isBusy(): boolean;
  emit(effect: DaemonEffect): void;
}

export class DaemonLease {
  readonly #deps: DaemonLeaseDeps;
  readonly #links = new Set<LinkId>();
  #orderedTimeoutMs = 0;
  #device: WatchdogDevice | undefined;
  #lease: { readonly lengthMs: number; readonly untilMs: number } | undefined;
  /**
   * The daemon has held a lease. The coordinator may then have recorded a promise of which the owner does not know yet.
   */
  #hasHeldLease = false;
  #isLeaving = false;
  #isResetting = false;
  #requestAtMs = 0;
  /** When to feed the device, or to try again to arm it. */
  #deviceAtMs: number | undefined;

  constructor(deps: DaemonLeaseDeps) {
    this.#deps = deps;
  }

  get deadlineMs(): number | undefined {
    if (this.#isResetting) return undefined;
    return earliest(this.#links.size > 0 ? this.#requestAtMs : undefined, this.#deviceAtMs, this.#lease?.untilMs);
  }

  /** True if an exit of the daemon would lead to a reset of the machine. */
  get isReliedOn(): boolean {
    return this.#isResetting || (this.#lease !== undefined && this.#deps.isBusy());
  }

  /**
   * Whether a start or promotion may run. It needs a lease whenever the cluster may rely on this watchdog: if the owner
   * knows of a promise (`needsLease`), or if the daemon has held a lease, which may have led to one.
   */
  allowsActivation(needsLease: boolean): boolean {
    return !this.#isResetting && (this.#lease !== undefined || !(needsLease || this.#hasHeldLease));
  }

  /**
   * Forgets that the daemon has held a lease, if that has ended. Call it for a new epoch or an order of the
   * coordinator. Both come after the commit of any promise that the lease has led to, so the owner knows of that
   * promise.
   */
  forgetEndedLease(): void {
    this.#hasHeldLease = this.#lease !== undefined;
  }

  /** Asks the coordinator to withdraw the promise. */
  leave(): void {
    if (!this.#isLeaving) this.#requestAtMs = 0;
    this.#isLeaving = true;
  }

  linkClosed(link: LinkId): void {
    this.#links.delete(link);
  }

  obey(link: LinkId, order: LeaseOrder, nowMs: number): void {
    if (this.#isResetting) return;

    switch (order.type) {
      case "lease-offer":
        this.#links.add(link);
        this.#requestAtMs = 0;
        break;
      case "lease-grant":
        this.#renew(order.requestedMs, order.leaseMs, nowMs);
        break;
      case "watchdog-arm":
        this.forgetEndedLease();
        if (order.timeoutMs !== this.#orderedTimeoutMs || this.#device === undefined) this.#arm(order.timeoutMs);
        break;
      case "watchdog-disarm":
        this.#orderedTimeoutMs = 0;
        this.disarm();
        this.forgetEndedLease();
        break;
      case "watchdog-reset":
        if (this.#timeoutMs !== undefined) this.#reset("The cluster fences this node");
        break;
    }
  }

  setDevice(device: WatchdogDevice, nowMs: number): void {
    const isReported = this.#device !== undefined && "problem" in this.#device;
    this.#device = device;
    this.#deviceAtMs = nowMs + ("problem" in device ? ARM_RETRY_MS : 0);
    this.#requestAtMs = 0;
    if (!("problem" in device)) return;

    this.#lease = undefined;
    if (!isReported)
      this.#deps.emit({ type: "log", severity: "warning", code: "watchdog-unusable", text: device.problem });
  }

  /** Acts on an expired lease. Call it before each input, so that no input is handled under a lease that has ended. */
  expire(nowMs: number): void {
    if (this.#isResetting || this.#lease === undefined || this.#lease.untilMs > nowMs) return;

    if (this.#deps.isBusy()) this.#reset("No member has renewed the lease while services run");
    else this.disarm();
  }

  wake(nowMs: number): void {
    if (this.#isResetting) return;

    if (this.#deviceAtMs !== undefined && this.#deviceAtMs <= nowMs) {
      const timeoutMs = this.#timeoutMs;
      if (timeoutMs === undefined) this.#arm(this.#orderedTimeoutMs);
      else {
        this.#deviceAtMs = nowMs + timeoutMs / FEEDS_PER_TIMEOUT;
        this.#deps.emit({ type: "feed-watchdog" });
      }
    }
    if (this.#requestAtMs <= nowMs) this.#request(nowMs);
  }

  disarm(): void {
    if (this.#timeoutMs !== undefined) this.#deps.emit({ type: "disarm-watchdog" });
    this.#device = undefined;
    this.#deviceAtMs = undefined;
    this.#lease = undefined;
    this.#requestAtMs = 0;
  }

  /** Undefined unless the device is armed. */
  get #timeoutMs(): number | undefined {
    return this.#device !== undefined && "timeoutMs" in this.#device ? this.#device.timeoutMs : undefined;
  }

  #arm(timeoutMs: number): void {
    this.#orderedTimeoutMs = timeoutMs;
    this.#deviceAtMs = undefined;
    this.#deps.emit({ type: "arm-watchdog", timeoutMs });
  }

  #renew(requestedMs: number, lengthMs: number, nowMs: number): void {
    const untilMs = requestedMs + lengthMs;
    if (this.#timeoutMs === undefined || requestedMs > nowMs || untilMs <= nowMs) return;

    const before = this.#lease;
    if (before?.lengthMs === lengthMs && before.untilMs >= untilMs) return;

    // Report a new length soon: the coordinator records the promise only once the daemon holds such a lease.
    if (before?.lengthMs !== lengthMs) this.#requestAtMs = Math.min(this.#requestAtMs, nowMs + CONFIRMATION_DELAY_MS);
    this.#lease = { lengthMs, untilMs };
    this.#hasHeldLease = true;
  }

  #request(nowMs: number): void {
    const leaseMs = this.#lease?.lengthMs ?? 0;
    const intervalMs = leaseMs > 0 ? leaseMs / REQUESTS_PER_LEASE : LEASE_REQUEST_INTERVAL_MS;
    this.#requestAtMs = nowMs + Math.min(intervalMs, LEASE_REQUEST_INTERVAL_MS);

    const message = {
      type: "lease-request",
      requestedMs: Math.floor(nowMs),
      orderedTimeoutMs: this.#orderedTimeoutMs,
      ...given({ device: this.#device }),
      leaseMs,
      isLeaving: this.#isLeaving,
    } as const;
    for (const link of this.#links) this.#deps.emit({ type: "link-send", link, message });
  }

  /** Stops feeding the watchdog for good, so that it resets the machine. */
  #reset(why: string): void {
    this.#isResetting = true;
    const text = `${why}, so the watchdog resets this machine.`;
    this.#deps.emit({ type: "log", severity: "error", code: "watchdog-expired", text });
  }
}
