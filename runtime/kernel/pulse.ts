// The pulse: membership and the reliable channel between members as one machine. It runs in a worker thread of its own,
// so a busy main thread delays neither a heartbeat nor an agreement; and it stops by itself when the main thread has not
// turned for a bounded time, so a hung node is not reported alive.
//
// After a sleep, and for as long as it is in doubt whether the others have gone on without this node, nothing is delivered and
// nobody is told how things stand. The channel knows nothing of such times: they are no sign that it is broken.

import { assert } from "./assert.ts";
import { Channel, type ChannelInput } from "./channel/channel.ts";
import { earliest, type Machine, type Tick } from "./machine.ts";
import type { Acknowledge, Datagram, Fragment, Vouch, VouchRequest } from "./membership/datagram.ts";
import { Membership } from "./membership/membership.ts";
import type { BackendView } from "./membership/ring.ts";
import type { MembershipConfig, MembershipInput } from "./membership/terms.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "./membership/view.ts";
import type { Watched } from "./membership/watch.ts";
import { Keeper, type KeeperEffect } from "./watchdog/keeper.ts";
import type { SlotReading, WatchdogTerms, WatchdogWord } from "./watchdog/terms.ts";

/** How the pulse is set up: membership, and how large a piece of a message may be. */
export interface PulseConfig extends MembershipConfig {
  /** Largest `bytes` of a fragment. */
  readonly fragmentBytes: number;
}

export type PulseInput =
  | Tick
  | { readonly type: "datagram"; readonly from: NodeId; readonly link: number; readonly datagram: Datagram }
  /** The transport's backend has another view, or judges its quorum otherwise. */
  | { readonly type: "backend-view"; readonly view: BackendView }
  /** The main thread has turned. */
  | { readonly type: "alive" }
  /** A message for a member of the current view (or this node itself, which is delivered back); dropped if it is no member. */
  | { readonly type: "submit"; readonly to: NodeId; readonly bytes: Uint8Array }
  /** The configured nodes besides this one have changed. */
  | { readonly type: "peers"; readonly peers: readonly NodeId[] }
  /** Where this node stands in the chain of primary views, from the kernel. */
  | { readonly type: "chain"; readonly chain: ChainPosition }
  /** The kernel cannot go on with this member: form a view without it This node itself: form a view of the same members anew. */
  | { readonly type: "shun"; readonly node: NodeId }
  /** Is this life of the node still heard? Answered by `watched`, once or twice (see membership/watch.ts). */
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  /** Is the view still what was said last? Answered by `confirmed` with the same id, after everything that has changed. The last question counts. */
  | { readonly type: "confirm"; readonly id: number }
  /** The watchdog of this machine is armed with this timeout, and is to be fed under these terms. */
  | { readonly type: "watchdog"; readonly terms: WatchdogTerms; readonly timeoutMs: number }
  | ({ readonly type: "slot" } & SlotReading)
  /** Everything here has stopped: deliver what was submitted, tell the others and be gone. Answered by the effect `gone`. */
  | { readonly type: "leave" };

export type PulseEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly link: number; readonly datagram: Datagram }
  /** A new view is installed. Messages delivered after this are from members of it. */
  | { readonly type: "view"; readonly view: View; readonly lastHeardMs: Readonly<Record<string, number>> }
  /** A whole message, in the order in which its sender submitted it, each once, as long as both stay in a common chain of views. */
  | { readonly type: "deliver"; readonly from: NodeId; readonly incarnation: Incarnation; readonly bytes: Uint8Array }
  /** Something worth a line in the log or the status. */
  | { readonly type: "note"; readonly code: string; readonly text: string; readonly node?: NodeId }
  | ({ readonly type: "watched" } & Watched)
  /** The main thread hangs: heartbeats have stopped. */
  | { readonly type: "hung"; readonly silenceMs: number }
  | { readonly type: "confirmed"; readonly id: number }
  /** Feed the watchdog, now. */
  | { readonly type: "feed" }
  | ({ readonly type: "watchdog" } & WatchdogWord)
  /** The leave was heard by the others, or waiting for that has ended. */
  | { readonly type: "gone" };

/** Makes the machine. Its first step, of whatever input, installs the view of this node alone. */
export function createPulse(config: PulseConfig): Machine<PulseInput, PulseEffect> {
  assert(config.links >= 1, "a pulse needs at least one link");
  assert(config.fragmentBytes >= 1, "a fragment must hold at least one byte");
  assert(
    config.heartbeatIntervalMs * 2 <= config.detectionTimeoutMs,
    "the detection timeout must hold at least two heartbeat intervals; the configuration is checked before it comes here",
  );
  return new Pulse(config);
}

class Pulse implements Machine<PulseInput, PulseEffect> {
  readonly #membership: Membership;
  readonly #channel: Channel;
  readonly #keeper: Keeper;
  /** While the main thread hangs, and for ever once this node has left. */
  #silent = false;
  #gone = false;
  /** A question that is not answered yet. */
  #question: number | undefined;
  /** This node is to leave as soon as its messages are acknowledged, and then at the latest. */
  #leaveByMs: number | undefined;
  readonly #longestPauseMs: number;
  readonly #links: number;
  /** When the channel could last work, and for how long in all it could not. */
  #workedMs: number | undefined;
  #lostMs = 0;

  constructor(config: PulseConfig) {
    this.#longestPauseMs = 2 * config.heartbeatIntervalMs;
    this.#links = config.links;
    this.#membership = new Membership(config);
    this.#channel = new Channel(config);
    this.#keeper = new Keeper({ id: config.self, incarnation: config.incarnation, planted: config.planted });
  }

  step(input: PulseInput, nowMs: number): PulseEffect[] {
    const out: PulseEffect[] = [];
    // A message to submit still lets membership see the time first: a node that slept knows that it is in doubt before it speaks. After a
    // hang it may come before the word that the main thread turns, and says so itself: dropped, the others would wait for it for ever.
    const turned = input.type === "submit" || input.type === "confirm" || input.type === "leave";
    const foreign =
      input.type === "watchdog" ||
      input.type === "slot" ||
      (input.type === "datagram" && isKeeperDatagram(input.datagram));
    const seen = foreign ? TICK : !turned ? input : this.#silent ? ALIVE : TICK;
    if (seen.type === "alive") this.#silent = this.#gone;
    if (input.type === "leave") this.#leaveByMs ??= nowMs + this.#longestPauseMs;
    if (input.type === "confirm") this.#question = input.id;
    if (!this.#silent) this.#excusePause(nowMs);
    this.#stepMembership(seen, out, nowMs);
    this.#stepKeeper(input, out, nowMs);
    if (!this.#silent) this.#deliver(input, out, nowMs);
    this.#leaveWhenDrained(out, nowMs);
    return out;
  }

  #deliver(input: PulseInput, out: PulseEffect[], nowMs: number): void {
    if (input.type === "submit") this.#stepChannel(input, out, nowMs);
    else if (input.type === "datagram" && !this.#membership.inDoubt) {
      const { from, datagram } = input;
      if (this.#membership.hearsLife(from, datagram.incarnation)) {
        const isForChannel = isChannelDatagram(datagram);
        this.#stepChannel(isForChannel ? { type: "datagram", from, datagram } : { type: "heard", from }, out, nowMs);
      }
    }
    if (nowMs >= (this.#channelDeadlineMs() ?? Number.POSITIVE_INFINITY)) this.#stepChannel(TICK, out, nowMs);
    if (this.#question !== undefined && !this.#membership.inDoubt) {
      out.push({ type: "confirmed", id: this.#question });
      this.#question = undefined;
    }
  }

  /** The last entries of a coordinator say that its own services have stopped. If the leave overtook them, the others would fence it. */
  #leaveWhenDrained(out: PulseEffect[], nowMs: number): void {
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
      this.#keeper.deadlineMs(),
      this.#leaveByMs,
      this.#silent || membershipMs === undefined ? undefined : this.#channelDeadlineMs(),
    );
  }

  /** Goes on while the main thread hangs: then nobody vouches for this node for long. */
  #stepKeeper(input: PulseInput, out: PulseEffect[], nowMs: number): void {
    if (this.#gone) return;
    const around = { view: this.#membership.view, mute: this.#silent || this.#membership.inDoubt };
    const tell = (effects: readonly KeeperEffect[]): void => {
      for (const effect of effects) {
        if (effect.type === "tell") this.#send(effect.to, effect.datagram, true, out);
        else out.push(effect);
      }
    };
    if (input.type === "watchdog") this.#keeper.setTerms(input.terms, input.timeoutMs, nowMs);
    if (input.type === "slot") this.#keeper.readSlot(input);
    if (input.type === "datagram" && isKeeperDatagram(input.datagram)) {
      const { from, datagram } = input;
      if (this.#membership.hearsLife(from, datagram.incarnation))
        tell(this.#keeper.receive(from, datagram, around, nowMs));
    }
    tell(this.#keeper.step(around, nowMs));
  }

  /** Steps come at least with every heartbeat; after a longer pause the channel goes on where it was. */
  #excusePause(nowMs: number): void {
    const pauseMs = nowMs - (this.#workedMs ?? nowMs);
    if (pauseMs > this.#longestPauseMs) this.#lostMs += pauseMs;
    this.#workedMs = nowMs;
  }

  #channelDeadlineMs(): number | undefined {
    const deadlineMs = this.#channel.deadlineMs();
    return deadlineMs === undefined ? undefined : deadlineMs + this.#lostMs + ROUNDING_MS;
  }

  #stepMembership(input: MembershipInput, out: PulseEffect[], nowMs: number): void {
    for (const effect of this.#membership.step(input, nowMs)) {
      out.push(effect);
      if (effect.type === "view") this.#stepChannel({ type: "view", view: effect.view }, out, nowMs);
      else if (effect.type === "hung" || effect.type === "gone") {
        this.#silent = true;
        this.#gone ||= effect.type === "gone";
      }
    }
  }

  /** Over the link on which the peer is heard best, or over all of them. */
  #send(to: NodeId, datagram: Datagram, everywhere: boolean, out: PulseEffect[]): void {
    if (!everywhere) out.push({ type: "send", to, link: this.#membership.linkTo(to), datagram });
    else for (let link = 0; link < this.#links; link += 1) out.push({ type: "send", to, link, datagram });
  }

  #stepChannel(input: ChannelInput, out: PulseEffect[], nowMs: number): void {
    for (const effect of this.#channel.step(input, nowMs - this.#lostMs)) {
      switch (effect.type) {
        case "send":
          this.#send(effect.to, effect.datagram, effect.everywhere, out);
          break;
        case "deliver":
          out.push(effect);
          break;
        case "broken":
          out.push({ type: "note", code: "channel-broken", text: effect.text, node: effect.peer });
          this.#stepMembership({ type: "shun", node: effect.peer }, out, nowMs);
          break;
      }
    }
  }
}

/** The channel's time is this one less what was lost: when its deadline has come here, it must have come there, too. */
const ROUNDING_MS = 1e-6;

const TICK: Tick = { type: "tick" };
const ALIVE = { type: "alive" } as const;

function isKeeperDatagram(datagram: Datagram): datagram is VouchRequest | Vouch {
  return datagram.type === "vouch-request" || datagram.type === "vouch";
}

function isChannelDatagram(datagram: Datagram): datagram is Fragment | Acknowledge {
  return datagram.type === "fragment" || datagram.type === "acknowledge";
}
