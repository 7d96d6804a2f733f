// Reliable FIFO channel between the members of a view: exactly-once, in-order delivery, as long as both incarnations
// stay in common views.
//
// A stream starts when two nodes enter a common view and takes that view's number. A node that leaves the view loses
// its stream and the queued messages; on rejoining it gets a higher number, so stale fragments are never accepted.
// Fragments that arrive before the view that admits their sender are buffered and delivered after that view.

import { assert } from "../assert.ts";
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
interface Connection {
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
  readonly #connections = new Map<NodeId, Connection>();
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
        for (const connection of this.#connections.values()) this.#flush(connection, nowMs);
        break;
      case "view":
        this.#onView(input.view, nowMs);
        break;
      case "datagram":
        this.#onDatagram(input.from, input.datagram, nowMs);
        break;
      case "heard":
        this.#connections.get(input.from)?.sender?.noteReachable(nowMs);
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
    for (const { sender, receiver } of this.#connections.values()) {
      if (sender?.canSendMore()) return nowMs;
      if (sender !== undefined) next = Math.min(next, sender.deadlineMs());
      if (receiver !== undefined) next = Math.min(next, receiver.deadlineMs());
    }
    return next;
  }

  #connectionTo(peer: NodeId): Connection {
    let connection = this.#connections.get(peer);
    if (connection === undefined) {
      connection = {
        peer,
        member: undefined,
        absentNumber: this.#viewNumber,
        sender: undefined,
        receiver: undefined,
        broadcastUntilMs: Number.NEGATIVE_INFINITY,
      };
      this.#connections.set(peer, connection);
    }
    return connection;
  }

  #onView(view: View, nowMs: number): void {
    const incarnations = new Map(view.members.map((member) => [member.id, member.incarnation]));
    for (const connection of this.#connections.values()) {
      if (connection.member === undefined || incarnations.get(connection.peer) === connection.member) continue;
      connection.member = undefined;
      connection.sender = undefined;
      connection.receiver = undefined;
    }
    for (const { id, incarnation } of view.members) {
      if (id !== this.#config.self) this.#join(this.#connectionTo(id), incarnation, view.id.number);
    }
    this.#viewNumber = view.id.number;
    for (const connection of this.#connections.values()) {
      if (connection.member === undefined) this.#onAbsent(connection, view.id.number);
      this.#flush(connection, nowMs);
    }
  }

  #onAbsent(connection: Connection, viewNumber: number): void {
    connection.absentNumber = viewNumber;
    if (connection.receiver !== undefined && connection.receiver.stream <= viewNumber) connection.receiver = undefined;
  }

  #join(connection: Connection, peerIncarnation: Incarnation, stream: number): void {
    if (connection.member === peerIncarnation) return;
    connection.member = peerIncarnation;
    const { incarnation, fragmentBytes } = this.#config;
    connection.sender = new Sender({ incarnation, to: peerIncarnation, stream, fragmentBytes });
    if (connection.receiver?.from !== peerIncarnation) connection.receiver = undefined;
  }

  #onDatagram(from: NodeId, datagram: Fragment | Acknowledge, nowMs: number): void {
    if (datagram.to !== this.#config.incarnation) return;
    const connection = this.#connectionTo(from);
    connection.sender?.noteReachable(nowMs);
    if (datagram.type === "acknowledge") {
      const ends = connection.sender?.ends;
      if (ends?.stream === datagram.stream && ends.to === datagram.incarnation)
        connection.sender?.acknowledge(datagram, nowMs);
      this.#flush(connection, nowMs);
    } else this.#flush(connection, nowMs, !this.#onFragment(connection, datagram, nowMs));
  }

  /**
   * Passes a fragment to the receiver of its stream, and drops one of a closed stream. Returns false for a duplicate.
   */
  #onFragment(connection: Connection, fragment: Fragment, nowMs: number): boolean {
    if (fragment.stream <= connection.absentNumber) return true;
    if (connection.member !== undefined && connection.member !== fragment.incarnation) return true;
    const known = connection.receiver;
    if (known === undefined || known.from !== fragment.incarnation || known.stream < fragment.stream) {
      connection.receiver = new Receiver(fragment.incarnation, fragment.stream);
    } else if (known.stream > fragment.stream) return true;
    return connection.receiver?.receive(fragment, connection.member === undefined, nowMs) ?? true;
  }

  #submit(to: NodeId, bytes: Uint8Array, nowMs: number): void {
    const { self, incarnation } = this.#config;
    if (to === self) {
      this.#out.push({ type: "deliver", from: self, incarnation, bytes });
      return;
    }
    const connection = this.#connections.get(to);
    if (connection?.sender === undefined) return;
    if (connection.sender.submit(bytes, nowMs)) this.#flush(connection, nowMs);
    else
      this.#breakConnection(
        connection,
        "receives messages too slowly: its queue is full, so it is removed from the membership.",
      );
  }

  #breakConnection(connection: Connection, text: string): void {
    connection.sender = undefined;
    this.#out.push({ type: "broken", peer: connection.peer, text });
  }

  /**
   * Delivers, acknowledges, retransmits and sends whatever is due for one peer. After a duplicate fragment the
   * acknowledgement goes over all links, as the last one may have been lost. That must not extend `broadcastUntilMs`:
   * broadcasting causes duplicates, so two peers would never stop.
   */
  #flush(connection: Connection, nowMs: number, isDuplicate = false): void {
    const { peer, receiver, sender } = connection;
    if (sender?.expire(nowMs) === true) connection.broadcastUntilMs = nowMs + BROADCAST_AFTER_LOSS_MS;
    const everywhere = nowMs < connection.broadcastUntilMs;
    if (receiver !== undefined) {
      if (connection.member !== undefined) {
        for (const bytes of receiver.drain()) {
          assert(receiver.from === connection.member, "a message is delivered only from the incarnation in the view");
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
      this.#breakConnection(
        connection,
        "sends heartbeats but acknowledges no messages, so it is removed from the membership.",
      );
    }
  }
}
