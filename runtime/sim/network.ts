// Simulated network with loss, delay, duplication, reordering, and one-way or full partitions. Nothing is corrupted,
// because decryption would drop it.

import type { Datagram } from "../kernel/membership/datagram.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import type { NetworkOptions } from "./options.ts";
import type { EventQueue } from "./queue.ts";
import type { Random } from "./random.ts";

export type Receive = (from: NodeId, link: number, datagram: Datagram) => void;

/** Extra loss and delay on a link. */
export interface Impairment {
  readonly lossRate: number;
  readonly extraDelayMs: number;
}

const UNIMPAIRED: Impairment = { lossRate: 0, extraDelayMs: 0 };

export class Network {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #options: NetworkOptions;
  readonly #receivers = new Map<NodeId, Receive>();
  /** The number of faults that cut each direction of a link, indexed by `#wire`. */
  readonly #cuts: Uint8Array;
  readonly #size: number;
  readonly #impairments: Impairment[];
  /** The baseline loss rate. */
  #lossRate: number;
  /** Extra delay, indexed by `#wire`. */
  readonly #slowMs: Float64Array;
  sent = 0;
  lost = 0;
  duplicated = 0;

  constructor(queue: EventQueue, random: Random, options: NetworkOptions, nodes: readonly NodeId[]) {
    this.#queue = queue;
    this.#random = random;
    this.#options = options;
    this.#lossRate = options.lossRate;
    this.#size = Math.max(...nodes) + 1;
    this.#cuts = new Uint8Array(options.links * this.#size * this.#size);
    this.#slowMs = new Float64Array(this.#cuts.length);
    this.#impairments = Array.from({ length: options.links }, () => UNIMPAIRED);
  }

  /** `receive` is called even if the machine is off. */
  attach(node: NodeId, receive: Receive): void {
    this.#receivers.set(node, receive);
  }

  send(from: NodeId, to: NodeId, link: number, datagram: Datagram): void {
    const receive = this.#receivers.get(to);
    const impairment = this.#impairments[link];
    if (receive === undefined || impairment === undefined) throw new Error(`there is no node ${to} on link ${link}`);
    this.sent += 1;
    const wire = this.#wire(from, to, link);
    if ((this.#cuts[wire] ?? 0) > 0) return;
    const lossRate = this.#lossRate + impairment.lossRate;
    if (lossRate > 0 && this.#random.chance(lossRate)) {
      this.lost += 1;
      return;
    }
    const extraMs = impairment.extraDelayMs + (this.#slowMs[wire] ?? 0);
    this.#deliver(from, link, datagram, receive, extraMs);
    if (this.#random.chance(this.#options.duplicateRate)) {
      this.duplicated += 1;
      this.#deliver(from, link, datagram, receive, extraMs);
    }
  }

  #deliver(from: NodeId, link: number, datagram: Datagram, receive: Receive, extraMs: number): void {
    this.#queue.after(this.#delayMs(extraMs), () => receive(from, link, datagram));
  }

  #delayMs(extraMs: number): number {
    const { delayMs, jitterMs, lateRate, lateMs } = this.#options;
    const usualMs = delayMs + extraMs + this.#random.fraction() * jitterMs;
    return this.#random.chance(lateRate) ? usualMs + this.#random.exponential(lateMs) : usualMs;
  }

  /** How long a packet takes on the first link; undefined if it is lost. */
  transitMs(from: NodeId, to: NodeId): number | undefined {
    const wire = this.#wire(from, to, 0);
    const { lossRate, extraDelayMs } = this.#impairments[0] ?? UNIMPAIRED;
    if ((this.#cuts[wire] ?? 0) > 0 || this.#random.chance(this.#lossRate + lossRate)) return undefined;
    return this.#delayMs(extraDelayMs + (this.#slowMs[wire] ?? 0));
  }

  #wire(from: NodeId, to: NodeId, link: number): number {
    return (link * this.#size + from) * this.#size + to;
  }

  /** Cuts one direction, on one link or all. Returns a function that heals it. */
  cut(from: NodeId, to: NodeId, link: number | undefined): () => void {
    const links = link === undefined ? this.#impairments.map((_, index) => index) : [link];
    const wires = links.map((each) => this.#wire(from, to, each));
    for (const wire of wires) this.#cuts[wire] = (this.#cuts[wire] ?? 0) + 1;
    return () => {
      for (const wire of wires) this.#cuts[wire] = (this.#cuts[wire] ?? 1) - 1;
    };
  }

  reaches(from: NodeId, to: NodeId): boolean {
    return this.#impairments.some((_, link) => (this.#cuts[this.#wire(from, to, link)] ?? 0) === 0);
  }

  /** Delays one direction on all links. Returns a function that undoes it. */
  slow(from: NodeId, to: NodeId, extraMs: number): () => void {
    const wires = this.#impairments.map((_, link) => this.#wire(from, to, link));
    for (const wire of wires) this.#slowMs[wire] = (this.#slowMs[wire] ?? 0) + extraMs;
    return () => {
      for (const wire of wires) this.#slowMs[wire] = Math.max(0, (this.#slowMs[wire] ?? 0) - extraMs);
    };
  }

  /** Returns a function that heals the partition. */
  partition(groups: readonly (readonly NodeId[])[]): () => void {
    const heal: (() => void)[] = [];
    for (const group of groups) {
      for (const other of groups) {
        if (group === other) continue;
        for (const from of group) for (const to of other) heal.push(this.cut(from, to, undefined));
      }
    }
    return () => {
      for (const undo of heal) undo();
    };
  }

  /** Caps the baseline loss rate. */
  repair(lossRate: number): void {
    this.#lossRate = Math.min(this.#lossRate, lossRate);
  }

  /** Impairs a link. Returns a function that undoes it. */
  disturb(link: number, impairment: Impairment): () => void {
    const before = this.#impairments[link] ?? UNIMPAIRED;
    const sum = {
      lossRate: Math.min(1, before.lossRate + impairment.lossRate),
      extraDelayMs: before.extraDelayMs + impairment.extraDelayMs,
    };
    this.#impairments[link] = sum;
    return () => {
      const now = this.#impairments[link] ?? UNIMPAIRED;
      this.#impairments[link] = {
        lossRate: Math.max(0, now.lossRate - impairment.lossRate),
        extraDelayMs: Math.max(0, now.extraDelayMs - impairment.extraDelayMs),
      };
    };
  }
}
