// The state machine of the network thread: membership, the reliable channel and the watchdog lease. Its own thread
// keeps heartbeats on time when the main thread is busy. It stops sending them when the main thread hangs, so a hung
// node is not reported alive.
//
// After a pause, the node is "in doubt": the others may have evicted it (membership/resume.ts). Until it knows, it
// delivers no received message and answers no `confirm`. The channel's clock skips pauses, so that they do not count
// against the peers.

import { assert } from "./assert.ts";
import { Channel, type ChannelInput } from "./channel/channel.ts";
import type { EventCode } from "./event-codes.ts";
import { earliest, type Machine, type Tick } from "./machine.ts";
import type { MembershipConfig, MembershipInput } from "./membership/contract.ts";
import { aboutPeer } from "./membership/contract.ts";
import type { Acknowledge, Datagram, Fragment, LeaseGrant, LeaseRequest } from "./membership/datagram.ts";
import { Membership } from "./membership/membership.ts";
import type { BackendView } from "./membership/ring.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "./membership/view.ts";
import type { Liveness } from "./membership/watch.ts";
import { type LeaseEffect, WatchdogLease } from "./watchdog/lease.ts";
import type { LeaseStatus, SbdSlotReading, WatchdogTerms } from "./watchdog/types.ts";

export interface WorkerConfig extends MembershipConfig {
  /** Maximum payload of a fragment. */
  readonly fragmentBytes: number;
}

export type WorkerInput =
  | Tick
  | { readonly type: "datagram"; readonly from: NodeId; readonly link: number; readonly datagram: Datagram }
  /** The backend's ring or quorum has changed. */
  | { readonly type: "backend-view"; readonly view: BackendView }
  /** The main thread's event loop is running, or was `agoMs` ago. */
  | { readonly type: "alive"; readonly agoMs?: number }
  /** The main thread is silent, but has spent `waitedMs` more waiting for a CPU core. That time is not a hang. */
  | { readonly type: "starved"; readonly waitedMs: number }
  /** A message to a member of the current view, which may be this node. Dropped for non-members. */
  | { readonly type: "submit"; readonly to: NodeId; readonly bytes: Uint8Array }
  /** The other configured nodes. */
  | { readonly type: "peers"; readonly peers: readonly NodeId[] }
  | { readonly type: "votes"; readonly votes: ReadonlyMap<NodeId, number> }
  /** This node's position in the chain of primary views. */
  | { readonly type: "chain"; readonly chain: ChainPosition }
  /** Evicts a member. For this node itself: forms a new view of the same members. */
  | { readonly type: "exclude"; readonly node: NodeId }
  /** Liveness query for an incarnation, answered once or twice by `watched` (membership/watch.ts). */
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  /** A barrier: `confirmed` follows with the same id, after any view change. Only the latest id is confirmed. */
  | { readonly type: "confirm"; readonly id: number }
  /** The watchdog is armed with this timeout, to be fed under these terms. */
  | { readonly type: "watchdog"; readonly terms: WatchdogTerms; readonly timeoutMs: number }
  | ({ readonly type: "slot" } & SbdSlotReading)
  /** All resources have stopped: flush the channel and leave. Answered by `gone`. */
  | { readonly type: "leave" };

export type WorkerEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly link: number; readonly datagram: Datagram }
  /** Messages delivered after this come from members of this view. */
  | { readonly type: "view"; readonly view: View; readonly lastHeardMs: Readonly<Record<string, number>> }
  /** A received message. Delivered exactly once and in FIFO order, as long as both nodes stay in common views. */
  | { readonly type: "deliver"; readonly from: NodeId; readonly incarnation: Incarnation; readonly bytes: Uint8Array }
  | { readonly type: "note"; readonly code: EventCode; readonly text: string; readonly node?: NodeId }
  | ({ readonly type: "watched" } & Liveness)
  /** A peer's heartbeats are late: it may be about to fail. */
  | { readonly type: "late" }
  /** The main thread hangs, so heartbeats have stopped. */
  | { readonly type: "hung"; readonly silenceMs: number }
  | { readonly type: "confirmed"; readonly id: number }
  | { readonly type: "feed" }
  | ({ readonly type: "watchdog" } & LeaseStatus)
  /** The leave was acknowledged or has timed out. */
  | { readonly type: "gone" };

export interface WorkerMachine extends Machine<WorkerInput, WorkerEffect> {
  /** If a broken link of this peer keeps a running node out of the view, returns the explanation. */
  brokenLinkOf(peer: NodeId): string | undefined;
}

/** Creates the machine. Its first step installs a view of this node alone. */
export function createMembershipWorker(config: WorkerConfig): WorkerMachine {
  assert(config.links >= 1, "membership needs at least one link");
  assert(config.fragmentBytes >= 1, "a fragment must hold at least one byte");
  assert(
    config.heartbeatIntervalMs * 2 <= config.detectionTimeoutMs,
    "the detection timeout must hold at least two heartbeat intervals; the configuration is checked before it comes here",
  );
  return new MembershipWorker(config);
}

class MembershipWorker implements WorkerMachine {
  readonly #config: MembershipConfig;
  readonly #membership: Membership;
  readonly #channel: Channel;
  readonly #lease: WatchdogLease;
  /** True while the main thread hangs, and after leaving. The channel rests meanwhile. */
  #silent = false;
  #gone = false;
  #pendingConfirm: number | undefined;
  /** Deadline for draining the channel before leaving. */
  #leaveByMs: number | undefined;
  readonly #longestPauseMs: number;
  readonly #links: number;
  /** When the channel last ran, and the total time that it was paused. */
  #channelRanMs: number | undefined;
  #pausedMs = 0;

  constructor(config: WorkerConfig) {
    this.#longestPauseMs = 2 * config.heartbeatIntervalMs;
    this.#links = config.links;
    this.#config = config;
    this.#membership = new Membership(config);
    this.#channel = new Channel(config);
    this.#lease = new WatchdogLease({ id: config.self, incarnation: config.incarnation });
  }

  brokenLinkOf(peer: NodeId): string | undefined {
    return this.#membership.brokenLinks.texts.get(peer);
  }

  step(input: WorkerInput, nowMs: number): WorkerEffect[] {
    const out: WorkerEffect[] = [];
    // Every input steps membership first, if only as a tick, so that a paused node knows that it is in doubt before it
    // sends. After a hang, an input from the main thread may overtake `alive`, so it counts as `alive` too. If it were
    // dropped instead, the other nodes would wait for it forever.
    const fromMain = input.type === "submit" || input.type === "confirm" || input.type === "leave";
    const isForLease =
      input.type === "watchdog" ||
      input.type === "slot" ||
      (input.type === "datagram" && isLeaseDatagram(input.datagram));
    const forMembership = isForLease ? TICK : !fromMain ? input : this.#silent ? ALIVE : TICK;

    if (forMembership.type === "alive") this.#silent = this.#gone;
    if (input.type === "leave") this.#leaveByMs ??= nowMs + this.#longestPauseMs;
    if (input.type === "confirm") this.#pendingConfirm = input.id;
    if (!this.#silent) this.#skipPause(nowMs);

    this.#stepMembership(forMembership, out, nowMs);
    this.#stepLease(input, out, nowMs);
    if (!this.#silent) this.#deliver(input, out, nowMs);
    this.#leaveWhenDrained(out, nowMs);
    return out;
  }

  /** Passes the input to the channel, runs the channel's timers, and answers a pending `confirm`. */
  #deliver(input: WorkerInput, out: WorkerEffect[], nowMs: number): void {
    if (input.type === "submit") this.#stepChannel(input, out, nowMs);
    else if (input.type === "datagram" && !this.#membership.inDoubt) {
      const { from, datagram } = input;
      if (this.#membership.isCurrentIncarnation(from, datagram.incarnation)) {
        const isForChannel = isChannelDatagram(datagram);
        this.#stepChannel(isForChannel ? { type: "datagram", from, datagram } : { type: "heard", from }, out, nowMs);
      }
    }
    if (nowMs >= (this.#channelDeadlineMs() ?? Number.POSITIVE_INFINITY)) this.#stepChannel(TICK, out, nowMs);
    if (this.#pendingConfirm !== undefined && !this.#membership.inDoubt) {
      out.push({ type: "confirmed", id: this.#pendingConfirm });
      this.#pendingConfirm = undefined;
    }
  }

  /**
   * Announces the leave once the channel is drained, or at the deadline for that. A coordinator's last entries record
   * that its resources have stopped. If the leave overtook them, the other nodes would fence it.
   */
  #leaveWhenDrained(out: WorkerEffect[], nowMs: number): void {
    if (this.#leaveByMs === undefined || (nowMs < this.#leaveByMs && this.#channel.deadlineMs() !== undefined)) return;
    this.#leaveByMs = undefined;
    this.#silent = this.#gone;
    this.#stepMembership({ type: "leave" }, out, nowMs);
  }

  deadlineMs(): number | undefined {
    const membershipMs = this.#membership.deadlineMs();
    if (this.#gone) return membershipMs;
    return earliest(
      membershipMs,
      this.#lease.deadlineMs(),
      this.#leaveByMs,
      this.#silent || membershipMs === undefined ? undefined : this.#channelDeadlineMs(),
    );
  }

  /** Steps the watchdog lease. This also runs while the main thread hangs, so that the lease expires. */
  #stepLease(input: WorkerInput, out: WorkerEffect[], nowMs: number): void {
    if (this.#gone) return;
    const context = { view: this.#membership.view, mute: this.#silent || this.#membership.inDoubt };
    const emit = (effects: readonly LeaseEffect[]): void => {
      for (const effect of effects) {
        if (effect.type === "tell") this.#send(effect.to, effect.datagram, true, out);
        else out.push(effect);
      }
    };
    if (input.type === "watchdog") this.#lease.setTerms(input.terms, input.timeoutMs, nowMs);
    if (input.type === "slot") this.#lease.readSlot(input);
    if (input.type === "datagram" && isLeaseDatagram(input.datagram)) {
      const { from, datagram } = input;
      if (this.#membership.isCurrentIncarnation(from, datagram.incarnation))
        emit(this.#lease.receive(from, datagram, context, nowMs));
    }
    emit(this.#lease.step(context, nowMs));
  }

  /** Steps come at least once per heartbeat interval, so a longer gap is a pause, which the channel's clock skips. */
  #skipPause(nowMs: number): void {
    const pauseMs = nowMs - (this.#channelRanMs ?? nowMs);
    if (pauseMs > this.#longestPauseMs) this.#pausedMs += pauseMs;
    this.#channelRanMs = nowMs;
  }

  #channelDeadlineMs(): number | undefined {
    const deadlineMs = this.#channel.deadlineMs();
    return deadlineMs === undefined ? undefined : deadlineMs + this.#pausedMs + ROUNDING_MS;
  }

  #stepMembership(input: MembershipInput, out: WorkerEffect[], nowMs: number): void {
    for (const effect of this.#membership.step(input, nowMs)) {
      out.push(effect);
      if (effect.type === "view") this.#stepChannel({ type: "view", view: effect.view }, out, nowMs);
      else if (effect.type === "hung" || effect.type === "gone") {
        this.#silent = true;
        this.#gone ||= effect.type === "gone";
      }
    }
  }

  /** Sends a datagram over the preferred link or, with `everywhere`, over all links. */
  #send(to: NodeId, datagram: Datagram, everywhere: boolean, out: WorkerEffect[]): void {
    if (!everywhere) out.push({ type: "send", to, link: this.#membership.linkTo(to), datagram });
    else for (let link = 0; link < this.#links; link += 1) out.push({ type: "send", to, link, datagram });
  }

  #stepChannel(input: ChannelInput, out: WorkerEffect[], nowMs: number): void {
    for (const effect of this.#channel.step(input, nowMs - this.#pausedMs)) {
      switch (effect.type) {
        case "send":
          this.#send(effect.to, effect.datagram, effect.everywhere, out);
          break;
        case "deliver":
          out.push(effect);
          break;
        case "broken":
          out.push({
            type: "note",
            code: "channel-broken",
            text: aboutPeer(this.#config, effect.peer, effect.text),
            node: effect.peer,
          });
          this.#stepMembership({ type: "exclude", node: effect.peer }, out, nowMs);
          break;
      }
    }
  }
}

/** Guards against rounding: a deadline that is due on this clock must also be due on the channel's. */
const ROUNDING_MS = 1e-6;

const TICK: Tick = { type: "tick" };
const ALIVE = { type: "alive" } as const;

function isLeaseDatagram(datagram: Datagram): datagram is LeaseRequest | LeaseGrant {
  return datagram.type === "vouch-request" || datagram.type === "vouch";
}

function isChannelDatagram(datagram: Datagram): datagram is Fragment | Acknowledge {
  return datagram.type === "fragment" || datagram.type === "acknowledge";
}
