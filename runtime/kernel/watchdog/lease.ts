// Watchdog lease: feeds the hardware watchdog only while no other partition can have counted this node as off.
//
// With watchdog self-fencing, the others count a lost node as off after a fixed time. So each node keeps requesting a
// lease from the members of its view; a grant counts from the time of the request. Once the members whose grants have
// expired could form a quorum, the watchdog is fed only if nothing runs here. Otherwise it resets the machine in time.
//
// With a shared disk (SBD), others request a reset through this node's slot. Then a clear slot within the lease is
// enough.

import { assert } from "../assert.ts";
import { earliest } from "../machine.ts";
import type { LeaseGrant, LeaseRequest } from "../membership/datagram.ts";
import { compareViewIds, type Incarnation, type NodeId, type View, type ViewId } from "../membership/view.ts";
import { type LeaseStatus, leaseMs, type SbdSlotReading, type WatchdogTerms } from "./types.ts";

/** Feedings per device timeout, and lease requests per lease. */
const FEEDINGS_PER_TIMEOUT = 4;
const REQUESTS_PER_LEASE = 8;

export type LeaseEffect =
  | { readonly type: "tell"; readonly to: NodeId; readonly datagram: LeaseRequest | LeaseGrant }
  | { readonly type: "feed" }
  | ({ readonly type: "watchdog" } & LeaseStatus);

export interface LeaseContext {
  readonly view: View;
  /** This node may have been evicted during a pause, or its main thread hangs. It requests and grants no leases. */
  readonly mute: boolean;
}

interface LeaseConfig {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
}

/** The lease of one node. It is inactive until `setTerms` is called. */
export class WatchdogLease {
  readonly #self: LeaseConfig;
  #terms: WatchdogTerms | undefined;
  #timeoutMs = 0;
  /** Per peer, the request time of its latest grant. */
  readonly #grantedMs = new Map<NodeId, number>();
  /**
   * The last time at which this node was in its primary view, and all other nodes together could not have had quorum.
   */
  #uncontestedMs = Number.NEGATIVE_INFINITY;
  /** Start of the last read that found the slot clear. */
  #slotMs = Number.NEGATIVE_INFINITY;
  /** When the terms first named the present disk. */
  #diskSinceMs = 0;
  #resetRequested = false;
  #requestMs = 0;
  #feedMs = 0;
  #reported: LeaseStatus | undefined;

  constructor(self: LeaseConfig) {
    this.#self = self;
  }

  /**
   * Sets the conditions for feeding. The device is armed, and resets the machine `timeoutMs` after the last feeding.
   */
  setTerms(terms: WatchdogTerms, timeoutMs: number, nowMs: number): void {
    // Resources start when a status confirms the terms by their number, so no two terms may share one.
    assert(this.#terms === undefined || terms.number > this.#terms.number, "watchdog terms out of order");
    const countsItself = terms.otherPartition.votes.some(({ id }) => id === this.#self.id);
    assert(!countsItself, "this node is counted in the other partition");

    if (this.#terms === undefined) this.#feedMs = nowMs;
    if (!sameView(terms.view, this.#terms?.view)) this.#requestMs = nowMs;
    if (terms.disk !== this.#terms?.disk || terms.firstNumber !== this.#terms?.firstNumber) {
      this.#slotMs = Number.NEGATIVE_INFINITY;
      this.#diskSinceMs = nowMs;
    }
    this.#terms = terms;
    this.#timeoutMs = timeoutMs;
    this.#resetRequested ||= terms.resetRequested;
  }

  readSlot({ beganMs, isResetRequested }: SbdSlotReading): void {
    this.#resetRequested ||= isResetRequested;
    if (!isResetRequested) this.#slotMs = Math.max(this.#slotMs, beganMs);
  }

  deadlineMs(): number | undefined {
    return this.#terms === undefined ? undefined : earliest(this.#requestMs, this.#feedMs);
  }

  /** Records a peer's grant, or answers a peer's request with one. */
  receive(
    from: NodeId,
    datagram: LeaseRequest | LeaseGrant,
    { view, mute }: LeaseContext,
    nowMs: number,
  ): LeaseEffect[] {
    if (!sameView(datagram.view, view.id)) return [];
    if (datagram.type === "vouch") {
      const isOurs = datagram.to === this.#self.incarnation && sameView(datagram.view, this.#terms?.view);
      if (isOurs && datagram.askedMs <= nowMs)
        this.#grantedMs.set(from, Math.max(datagram.askedMs, this.#grantedMs.get(from) ?? 0));
      return [];
    }

    const { incarnation: to, askedMs } = datagram;
    if (mute || !view.members.some(({ id, incarnation }) => id === from && incarnation === to)) return [];
    const { incarnation } = this.#self;
    return [{ type: "tell", to: from, datagram: { type: "vouch", incarnation, to, view: view.id, askedMs } }];
  }

  /** Requests grants and feeds the watchdog when that is due, and reports any change of the status. */
  step({ view, mute }: LeaseContext, nowMs: number): LeaseEffect[] {
    const terms = this.#terms;
    if (terms === undefined) return [];

    const effects: LeaseEffect[] = [];
    const isInPrimaryView = sameView(view.id, terms.view);
    if (isInPrimaryView && !mute && lacksQuorum(terms, terms.otherPartition.votes)) this.#uncontestedMs = nowMs;
    if (nowMs >= this.#requestMs) {
      this.#requestMs = nowMs + leaseMs(terms.totalMs, this.#timeoutMs) / REQUESTS_PER_LEASE;
      if (isInPrimaryView && !mute) effects.push(...this.#requestLeases(view, nowMs));
    }

    const held = this.#isHeld(terms, nowMs);
    if (nowMs >= this.#feedMs) {
      this.#feedMs = nowMs + this.#timeoutMs / FEEDINGS_PER_TIMEOUT;
      const isHarmless = held || terms.idle;
      if (isHarmless && !this.#resetRequested) effects.push(this.#feed(terms, nowMs));
    }

    const reported = this.#reported;
    const status = {
      number: terms.number,
      held,
      resetRequested: this.#resetRequested,
      readsSlot: Number.isFinite(this.#slotMs),
      hasLostDisk: this.#hasLostDisk(terms, nowMs),
    };
    const changed =
      reported?.number !== status.number || reported.held !== held || reported.resetRequested !== status.resetRequested;
    if (changed || reported.readsSlot !== status.readsSlot || reported.hasLostDisk !== status.hasLostDisk) {
      this.#reported = status;
      effects.push({ type: "watchdog", ...this.#reported });
    }
    return effects;
  }

  #feed(terms: WatchdogTerms, nowMs: number): LeaseEffect {
    assert(terms.idle || this.#isHeld(terms, nowMs), "a node that runs resources feeds its watchdog only with a lease");
    return { type: "feed" };
  }

  #requestLeases(view: View, nowMs: number): LeaseEffect[] {
    const { id: self, incarnation } = this.#self;
    const datagram: LeaseRequest = { type: "vouch-request", incarnation, view: view.id, askedMs: Math.floor(nowMs) };
    const others = view.members.filter(({ id }) => id !== self);
    return others.map(({ id }) => ({ type: "tell", to: id, datagram }));
  }

  /**
   * Whether the lease holds. With a shared disk, a recent read of a clear slot is enough. Otherwise the peers whose
   * grants have expired must be unable to form a quorum. If no grant at all is valid, this node must also have been in
   * its primary view within the lease, at a time when the others together had no quorum.
   */
  #isHeld(terms: WatchdogTerms, nowMs: number): boolean {
    if (terms.usesDisk && nowMs < this.#slotMs + leaseMs(terms.totalMs, this.#timeoutMs)) return true;
    const since = ({ id }: { readonly id: NodeId }) => this.#grantedMs.get(id) ?? Number.NEGATIVE_INFINITY;
    const silent = terms.otherPartition.votes.filter(
      (node) => nowMs >= since(node) + leaseMs(terms.totalMs, this.#timeoutMs),
    );
    if (!lacksQuorum(terms, silent)) return false;
    return silent.length < terms.otherPartition.votes.length || this.#isUncontested(terms, nowMs);
  }

  /** True if the terms name a disk, and no read of the slot has succeeded for the length of a lease. */
  #hasLostDisk({ disk, totalMs }: WatchdogTerms, nowMs: number): boolean {
    return disk !== undefined && nowMs >= Math.max(this.#slotMs, this.#diskSinceMs) + leaseMs(totalMs, this.#timeoutMs);
  }

  #isUncontested(terms: WatchdogTerms, nowMs: number): boolean {
    return nowMs < this.#uncontestedMs + leaseMs(terms.totalMs, this.#timeoutMs);
  }
}

function sameView(a: ViewId | undefined, b: ViewId | undefined): boolean {
  return a === undefined || b === undefined ? a === b : compareViewIds(a, b) === 0;
}

/** True if these nodes could not have quorum by themselves. */
function lacksQuorum({ otherPartition }: WatchdogTerms, nodes: WatchdogTerms["otherPartition"]["votes"]): boolean {
  const votes = nodes.reduce((sum, node) => sum + node.votes, 0);
  if (votes * 2 !== otherPartition.all) return votes * 2 < otherPartition.all;
  return (
    otherPartition.half === "none" ||
    (otherPartition.half !== "any" && !nodes.some(({ id }) => id === otherPartition.half))
  );
}
