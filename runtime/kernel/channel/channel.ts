// Reliable FIFO channel between the members of a view: exactly-once, in-order delivery, as long as both incarnations
// stay in common views.
//
// A stream starts when two nodes enter a common view and takes that view's number. A node that leaves the view loses
// its stream and the queued messages; on rejoining it gets a higher number, so stale fragments are never accepted.
// Fragments that arrive before the view that admits their sender are buffered and delivered after that view.

import type { Machine, Tick } from "../machine.ts";
import type { Acknowledge, Fragment } from "../membership/datagram.ts";
import type { Incarnation, NodeId, View } from "../membership/view.ts";
import { Receiver } from "./receiver.ts";
import { Sender } from "./sender.ts";

export interface ChannelConfig {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  /** Maximum payload of a fragment. */
  readonly fragmentBytes: number;
}

export type ChannelInput =
  | Tick
  | { readonly type: "view"; readonly view: View }
  /** From the peer's current incarnation. */
  | { readonly type: "datagram"; readonly from: NodeId; readonly datagram: Fragment | Acknowledge }
  /** Any other datagram was received from that incarnation. */
  | { readonly type: "heard"; readonly from: NodeId }
  | { readonly type: "submit"; readonly to: NodeId; readonly bytes: Uint8Array };

export type ChannelEffect =
  /** `everywhere`: over all links, because the preferred one may be down. */
  | {
      readonly type: "send";
      readonly to: NodeId;
      readonly datagram: Fragment | Acknowledge;
      readonly everywhere: boolean;
    }
  | { readonly type: "deliver"; readonly from: NodeId; readonly incarnation: Incarnation; readonly bytes: Uint8Array }
  /** Delivery to this member cannot be guaranteed: its queue is full or stalled. It should leave the view. */
  | { readonly type: "broken"; readonly peer: NodeId; readonly text: string };

/** Both directions of the channel to one peer, over any of the network links. */
interface Link {
  readonly peer: NodeId;
  /** The peer's incarnation while it is a member. */
  member: Incarnation | undefined;
  /** The latest view without the peer. Streams up to that number are closed. */
  absentNumber: number;
  sender: Sender | undefined;
  receiver: Receiver | undefined;
  /** Until this time, datagrams for the peer are sent over all network links. */
  broadcastUntilMs: number;
}

/**
 * A link can fail in one direction only, which would drop every retransmission too. So after a loss, all links are used
 * for this long.
 */
const BROADCAST_AFTER_LOSS_MS = 10_000;

export class Channel implements Machine<ChannelInput, ChannelEffect> {
  readonly #config: ChannelConfig;
  readonly #links = new Map<NodeId, Link>();
  #viewNumber = 0;
  #out: ChannelEffect[] = [];
  #nextMs = Number.POSITIVE_INFINITY;

  constructor(config: ChannelConfig) {
    this.#config = config;
  }

  step(input: ChannelInput, nowMs: number): ChannelEffect[] {
    this.#out = [];
    switch (input.type) {
      case "tick":
        for (const link of this.#links.values()) this.#flush(link, nowMs);
        break;
      case "view":
        this.#onView(input.view, nowMs);
        break;
      case "datagram":
        this.#onDatagram(input.from, input.datagram, nowMs);
        break;
      case "heard":
        this.#links.get(input.from)?.sender?.noteReachable(nowMs);
        break;
      case "submit":
        this.#submit(input.to, input.bytes, nowMs);
        break;
    }
    const effects = this.#out;
    this.#out = [];
    this.#nextMs = this.#earliestDeadlineMs(nowMs);
    return effects;
  }

  deadlineMs(): number | undefined {
    return Number.isFinite(this.#nextMs) ? this.#nextMs : undefined;
  }

  #earliestDeadlineMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { sender, receiver } of this.#links.values()) {
      if (sender?.canSendMore()) return nowMs;
      if (sender !== undefined) next = Math.min(next, sender.deadlineMs());
      if (receiver !== undefined) next = Math.min(next, receiver.deadlineMs());
    }
    return next;
  }

  #linkOf(peer: NodeId): Link {
    let link = this.#links.get(peer);
    if (link === undefined) {
      link = {
        peer,
        member: undefined,
        absentNumber: this.#viewNumber,
        sender: undefined,
        receiver: undefined,
        broadcastUntilMs: Number.NEGATIVE_INFINITY,
      };
      this.#links.set(peer, link);
    }
    return link;
  }

  #onView(view: View, nowMs: number): void {
    const incarnations = new Map(view.members.map((member) => [member.id, member.incarnation]));
    for (const link of this.#links.values()) {
      if (link.member === undefined || incarnations.get(link.peer) === link.member) continue;
      link.member = undefined;
      link.sender = undefined;
      link.receiver = undefined;
    }
    for (const { id, incarnation } of view.members) {
      if (id !== this.#config.self) this.#join(this.#linkOf(id), incarnation, view.id.number);
    }
    this.#viewNumber = view.id.number;
    for (const link of this.#links.values()) {
      if (link.member === undefined) this.#onAbsent(link, view.id.number);
      this.#flush(link, nowMs);
    }
  }

  #onAbsent(link: Link, viewNumber: number): void {
    link.absentNumber = viewNumber;
    if (link.receiver !== undefined && link.receiver.stream <= viewNumber) link.receiver = undefined;
  }

  #join(link: Link, peerIncarnation: Incarnation, stream: number): void {
    if (link.member === peerIncarnation) return;
    link.member = peerIncarnation;
    const { incarnation, fragmentBytes } = this.#config;
    link.sender = new Sender({ incarnation, to: peerIncarnation, stream, fragmentBytes });
    if (link.receiver?.from !== peerIncarnation) link.receiver = undefined;
  }

  #onDatagram(from: NodeId, datagram: Fragment | Acknowledge, nowMs: number): void {
    if (datagram.to !== this.#config.incarnation) return;
    const link = this.#linkOf(from);
    link.sender?.noteReachable(nowMs);
    if (datagram.type === "acknowledge") {
      const ends = link.sender?.ends;
      if (ends?.stream === datagram.stream && ends.to === datagram.incarnation)
        link.sender?.acknowledge(datagram, nowMs);
      this.#flush(link, nowMs);
    } else this.#flush(link, nowMs, !this.#onFragment(link, datagram, nowMs));
  }

  /**
   * Passes a fragment to the receiver of its stream, and drops one of a closed stream. Returns false for a duplicate.
   */
  #onFragment(link: Link, fragment: Fragment, nowMs: number): boolean {
    if (fragment.stream <= link.absentNumber) return true;
    if (link.member !== undefined && link.member !== fragment.incarnation) return true;
    const known = link.receiver;
    if (known === undefined || known.from !== fragment.incarnation || known.stream < fragment.stream) {
      link.receiver = new Receiver(fragment.incarnation, fragment.stream);
    } else if (known.stream > fragment.stream) return true;
    return link.receiver?.receive(fragment, link.member === undefined, nowMs) ?? true;
  }

  #submit(to: NodeId, bytes: Uint8Array, nowMs: number): void {
    const { self, incarnation } = this.#config;
    if (to === self) {
      this.#out.push({ type: "deliver", from: self, incarnation, bytes });
      return;
    }
    const link = this.#links.get(to);
    if (link?.sender === undefined) return;
    if (link.sender.submit(bytes, nowMs)) this.#flush(link, nowMs);
    else
      this.#breakLink(link, "receives messages too slowly: its queue is full, so it is removed from the membership.");
  }

  #breakLink(link: Link, text: string): void {
    link.sender = undefined;
    this.#out.push({ type: "broken", peer: link.peer, text });
  }

  /**
   * Delivers, acknowledges, retransmits and sends whatever is due for one peer. After a duplicate fragment the
   * acknowledgement goes over all links, as the last one may have been lost. That must not extend `broadcastUntilMs`:
   * broadcasting causes duplicates, so two peers would never stop.
   */
  #flush(link: Link, nowMs: number, isDuplicate = false): void {
    const { peer, receiver, sender } = link;
    if (sender?.expire(nowMs) === true) link.broadcastUntilMs = nowMs + BROADCAST_AFTER_LOSS_MS;
    const everywhere = nowMs < link.broadcastUntilMs;
    if (receiver !== undefined) {
      if (link.member !== undefined) {
        for (const bytes of receiver.drain()) {
          this.#out.push({ type: "deliver", from: peer, incarnation: receiver.from, bytes });
        }
      }
      const datagram = receiver.acknowledgement(this.#config.incarnation, nowMs);
      if (datagram !== undefined)
        this.#out.push({ type: "send", to: peer, datagram, everywhere: everywhere || isDuplicate });
    }
    if (sender === undefined) return;
    for (const datagram of sender.pump(nowMs)) this.#out.push({ type: "send", to: peer, datagram, everywhere });
    if (sender.isStalled(nowMs)) {
      this.#breakLink(link, "sends heartbeats but acknowledges no messages, so it is removed from the membership.");
    }
  }
}
