// Simulated links between members and remote nodes. They behave as TCP does: data is ordered, and retransmitted with
// backoff. So neither end is told of a partition, and data can arrive long after it was sent, even from a process that
// has ended. If a machine loses power, its peer notices only when the machine resets the link after its next boot.

import type { NodeId } from "../kernel/membership/view.ts";
import type { DaemonMessage, OwnerMessage } from "../services/remote/contract.ts";
import type { Network } from "./network.ts";
import type { EventQueue } from "./queue.ts";

/** Linux's shortest retransmission timeout. */
const FIRST_RETRY_MS = 200;
/** The longest retransmission timeout. Linux backs off up to two minutes, which is longer than most simulations. */
const LONGEST_RETRY_MS = 12_800;

/** A machine with a network address. */
export interface Station {
  readonly id: NodeId;
  readonly name: string;
  readonly power: "on" | "off";
  readonly boots: number;
}

/** The process at one end. Nothing follows `closed`. */
export interface LinkHandler<Incoming> {
  message(message: Incoming): void;
  closed(reason: string): void;
}

export interface LinkEnd<Outgoing> {
  send(message: Outgoing): void;
  /** What was sent before is still delivered. The handler hears no more. */
  close(): void;
}

export interface Listener extends Station {
  /** Undefined: no process listens. */
  accept(end: LinkEnd<DaemonMessage>): LinkHandler<OwnerMessage> | undefined;
}

export interface Dialler extends LinkHandler<DaemonMessage> {
  opened(): void;
}

/** `open` is the handshake, in either direction. */
type Segment<Message> = "open" | { readonly message: Message } | { readonly closed: string };

/** One end of a link, and the stream that it sends. */
class Socket<Outgoing, Incoming> implements LinkEnd<Outgoing> {
  readonly station: Station;
  peer: Socket<Incoming, Outgoing> | undefined;
  handler: LinkHandler<Incoming> | undefined;
  onOpen: () => void = () => undefined;
  readonly #links: Links;
  readonly #onSend: (message: Outgoing) => void;
  /** The boot in which it was opened; undefined until then. */
  #boot: number | undefined;
  #unsent: Segment<Outgoing>[] = [];
  #lastArrivalMs = 0;
  #hasSentClose = false;

  constructor(links: Links, station: Station, onSend: (message: Outgoing) => void) {
    this.#links = links;
    this.station = station;
    this.#onSend = onSend;
  }

  get #isLost(): boolean {
    return this.station.power === "off" || (this.#boot ?? this.station.boots) !== this.station.boots;
  }

  get isOpen(): boolean {
    return this.handler !== undefined && !this.#isLost;
  }

  open(handler: LinkHandler<Incoming>): void {
    this.handler = handler;
    this.#boot = this.station.boots;
    this.#write("open");
  }

  send(message: Outgoing): void {
    if (!this.isOpen) return;
    this.#onSend(message);
    this.#write({ message });
  }

  close(reason = "the other end has closed the connection"): void {
    this.handler = undefined;
    if (this.#hasSentClose) return;
    this.#hasSentClose = true;
    this.#write({ closed: reason });
  }

  /** A reset from outside, as by a firewall. The other end notices it only when it sends. */
  reset(): void {
    this.#unsent.length = 0;
    this.#end("connection reset");
  }

  #end(reason: string): void {
    const { handler } = this;
    this.handler = undefined;
    handler?.closed(reason);
  }

  #write(segment: Segment<Outgoing>): void {
    this.#unsent.push(segment);
    if (this.#unsent.length === 1) this.#transmit(FIRST_RETRY_MS);
  }

  #transmit(retryMs: number): void {
    const { peer } = this;
    const { queue, network } = this.#links;
    if (this.#isLost) this.#unsent.length = 0;
    if (peer === undefined || this.#unsent.length === 0) return;

    const delayMs = peer.station.power === "on" ? network.transitMs(this.station.id, peer.station.id) : undefined;
    if (delayMs === undefined) {
      queue.after(retryMs, () => this.#transmit(Math.min(2 * retryMs, LONGEST_RETRY_MS)));
      return;
    }

    const segments = this.#unsent;
    this.#unsent = [];
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, queue.nowMs + delayMs);
    queue.at(this.#lastArrivalMs, () => {
      for (const segment of segments) peer.#receive(segment);
    });
  }

  #receive(segment: Segment<Incoming>): void {
    if (this.station.power === "off") return;
    if (this.#isLost) this.#forget();

    if (segment === "open") this.onOpen();
    else if ("closed" in segment) this.#end(segment.closed);
    else if (this.handler === undefined) this.close("connection reset");
    else this.handler.message(segment.message);
  }

  /** Drops the socket's state, because its machine has rebooted since the link was opened. */
  #forget(): void {
    this.handler = undefined;
    this.#boot = this.station.boots;
    this.#unsent.length = 0;
    this.#hasSentClose = false;
  }
}

type SocketPair = readonly [Socket<OwnerMessage, DaemonMessage>, Socket<DaemonMessage, OwnerMessage>];

export class Links {
  readonly queue: EventQueue;
  readonly network: Network;
  /** Called with every message that either end sends. */
  onSend: (message: OwnerMessage | DaemonMessage) => void = () => undefined;
  readonly #listeners = new Map<string, Listener>();
  /** By remote node. */
  readonly #accepted = new Map<string, SocketPair[]>();

  constructor(queue: EventQueue, network: Network) {
    this.queue = queue;
    this.network = network;
  }

  listen(listener: Listener): void {
    this.#listeners.set(listener.name, listener);
  }

  dial(from: Station, node: string, dialler: Dialler): LinkEnd<OwnerMessage> {
    const onSend = (message: OwnerMessage | DaemonMessage): void => this.onSend(message);
    const near = new Socket<OwnerMessage, DaemonMessage>(this, from, onSend);
    const listener = this.#listeners.get(node);
    if (listener === undefined) {
      near.open(dialler);
      this.queue.after(FIRST_RETRY_MS, () => near.reset());
      return near;
    }

    const far = new Socket<DaemonMessage, OwnerMessage>(this, listener, onSend);
    near.peer = far;
    far.peer = near;
    near.onOpen = () => (near.isOpen ? dialler.opened() : near.close());
    far.onOpen = () => {
      const handler = listener.accept(far);
      if (handler === undefined) return far.close("connection refused");
      this.#accepted.set(node, [...this.#openLinks(node), [near, far]]);
      far.open(handler);
    };
    near.open(dialler);
    return near;
  }

  #openLinks(node: string): SocketPair[] {
    return this.#accepted.get(node)?.filter((pair) => pair.some(({ isOpen }) => isOpen)) ?? [];
  }

  /** Resets the links of a remote node, and returns how many it had. A reset of one end leaves a link half open. */
  reset(node: string, ends: "member" | "daemon" | "both"): number {
    const links = this.#openLinks(node);
    for (const [member, daemon] of links) {
      if (ends !== "daemon") member.reset();
      if (ends !== "member") daemon.reset();
    }
    return links.length;
  }
}
