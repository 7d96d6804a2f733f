// Membership workers on an in-memory network, under virtual time. A seed determines the run.
//
// Datagrams are delayed, lost, duplicated and reordered. Links can be cut in one direction. Nodes crash, restart, pause
// and resume. The network checks for violations as it runs: one view id with two memberships, a member that did not
// accept its view, and a decreasing view number.

import type { Machine } from "../../runtime/kernel/machine.ts";
import type { Datagram } from "../../runtime/kernel/membership/datagram.ts";
import type { View } from "../../runtime/kernel/membership/view.ts";
import {
  createMembershipWorker,
  type WorkerConfig,
  type WorkerEffect,
  type WorkerInput,
} from "../../runtime/kernel/membership-worker.ts";
import { FEATURE_LEVEL } from "../../runtime/kernel/release.ts";
import { EventQueue } from "../../runtime/sim/queue.ts";
import { Random } from "../../runtime/sim/random.ts";

/** Network behaviour. Times in milliseconds. */
export interface MembershipNetOptions {
  readonly nodes: number;
  readonly seed?: number;
  readonly links?: number;
  readonly heartbeatIntervalMs?: number;
  readonly detectionTimeoutMs?: number;
  readonly mainSilenceMs?: number;
  readonly fragmentBytes?: number;
  /** Minimum and maximum latency of a datagram. */
  readonly latencyMs?: readonly [number, number];
  /** Share of datagrams that are lost, and that arrive twice. */
  readonly loss?: number;
  readonly duplicates?: number;
  /** The peers that a node knows at its start. Default: all others. */
  readonly peers?: (id: number) => readonly number[];
  /** The votes as a node knows them at its start. Default: one each. */
  readonly votes?: (id: number) => WorkerConfig["votes"];
  /** The transport has its own views, which a test supplies through `input`. */
  readonly backendViews?: boolean;
  /** The test forges datagrams, so the views of different nodes need not agree. */
  readonly hasFaultyPeers?: boolean;
}

/** An observable action of a node. */
export interface NetEvent {
  readonly atMs: number;
  readonly node: number;
  readonly effect: Exclude<WorkerEffect, { type: "send" }>;
}

interface NetNode {
  readonly id: number;
  incarnation: number;
  pulse: Machine<WorkerInput, WorkerEffect> | undefined;
  paused: boolean;
  /** What arrived while it was paused. */
  waiting: WorkerInput[];
  wakeAtMs: number;
  view: View | undefined;
  viewNumber: number;
}

/** The network and its nodes, numbered from 1. */
export class MembershipNet {
  readonly events: NetEvent[] = [];
  /** Sees each datagram that is sent; returning false loses it. */
  filter: (from: number, to: number, link: number, datagram: Datagram) => boolean = () => true;
  onEvent: (event: NetEvent) => void = () => {};
  datagrams = 0;
  loss: number;
  readonly #options: MembershipNetOptions;
  readonly #queue = new EventQueue();
  readonly #random: Random;
  readonly #nodes = new Map<number, NetNode>();
  readonly #cuts = new Set<string>();
  readonly #membersOf = new Map<string, string>();
  readonly #acceptedBy = new Set<string>();

  constructor(options: MembershipNetOptions) {
    this.#options = options;
    this.loss = options.loss ?? 0;
    this.#random = new Random(`pulse-net/${options.seed ?? 1}`);
    for (let id = 1; id <= options.nodes; id++) {
      this.#nodes.set(id, {
        id,
        incarnation: 0,
        pulse: undefined,
        paused: false,
        waiting: [],
        wakeAtMs: Number.POSITIVE_INFINITY,
        view: undefined,
        viewNumber: 0,
      });
    }
  }

  /** Virtual time. */
  get nowMs(): number {
    return this.#queue.nowMs;
  }

  get ids(): number[] {
    return [...this.#nodes.keys()];
  }

  /** The configuration of a node's membership worker. */
  config(id: number, incarnation: number): WorkerConfig {
    return {
      self: id,
      incarnation,
      featureLevel: FEATURE_LEVEL,
      peers: this.#options.peers?.(id) ?? this.ids.filter((peer) => peer !== id),
      votes: this.#options.votes?.(id),
      links: this.#options.links ?? 1,
      heartbeatIntervalMs: this.#options.heartbeatIntervalMs ?? 100,
      detectionTimeoutMs: this.#options.detectionTimeoutMs ?? 1000,
      mainSilenceMs: this.#options.mainSilenceMs ?? Number.POSITIVE_INFINITY,
      fragmentBytes: this.#options.fragmentBytes ?? 1200,
      ...(this.#options.backendViews === true ? { backendViews: true } : {}),
    };
  }

  /** Starts a node, or restarts it as a new incarnation. */
  start(id: number): void {
    const node = this.#node(id);
    node.incarnation += 1;
    node.pulse = createMembershipWorker(this.config(id, node.incarnation));
    node.paused = false;
    node.waiting = [];
    node.view = undefined;
    node.viewNumber = 0;
    node.wakeAtMs = Number.POSITIVE_INFINITY;
    this.input(id, { type: "tick" });
  }

  startAll(): void {
    for (const id of this.ids) this.start(id);
  }

  /** Terminates the node without a leave. */
  crash(id: number): void {
    this.#node(id).pulse = undefined;
    this.#node(id).view = undefined;
  }

  /** SIGSTOP: the node does nothing, and what arrives waits in its socket. */
  pause(id: number): void {
    this.#node(id).paused = true;
  }

  /** SIGCONT. */
  resume(id: number): void {
    const node = this.#node(id);
    node.paused = false;
    this.input(id, { type: "tick" });
    for (const input of node.waiting.splice(0)) this.input(id, input);
  }

  /** Loses all that `from` sends to `to`, on one link or on all. */
  cut(from: number, to: number, link?: number): void {
    for (const each of this.#linksOf(link)) this.#cuts.add(`${from} ${to} ${each}`);
  }

  /** Cuts both directions between each node of one side and each of the other. */
  partition(one: readonly number[], other: readonly number[]): void {
    for (const a of one) {
      for (const b of other) {
        this.cut(a, b);
        this.cut(b, a);
      }
    }
  }

  mend(from: number, to: number): void {
    for (const each of this.#linksOf()) this.#cuts.delete(`${from} ${to} ${each}`);
  }

  mendAll(): void {
    this.#cuts.clear();
  }

  #linksOf(link?: number): number[] {
    return link !== undefined ? [link] : Array.from({ length: this.#options.links ?? 1 }, (_, index) => index);
  }

  #node(id: number): NetNode {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  /** Gives one input to a node now. */
  input(id: number, input: WorkerInput): void {
    const node = this.#node(id);
    if (node.pulse === undefined) return;
    if (node.paused) {
      if (input.type !== "tick") node.waiting.push(input);
      return;
    }
    for (const effect of node.pulse.step(input, this.nowMs)) {
      if (effect.type === "send") this.#carry(id, effect.to, effect.link, effect.datagram);
      else this.#note(node, effect);
    }
    this.#schedule(node);
  }

  #schedule(node: NetNode): void {
    const deadlineMs = node.pulse?.deadlineMs();
    if (deadlineMs === undefined || deadlineMs === Number.POSITIVE_INFINITY) return;
    const atMs = Math.max(deadlineMs, this.nowMs);
    if (node.wakeAtMs <= atMs && node.wakeAtMs >= this.nowMs) return;
    node.wakeAtMs = atMs;
    const { incarnation } = node;
    this.at(atMs, () => {
      if (node.wakeAtMs !== atMs || node.incarnation !== incarnation) return;
      node.wakeAtMs = Number.POSITIVE_INFINITY;
      this.input(node.id, { type: "tick" });
    });
  }

  #note(node: NetNode, effect: NetEvent["effect"]): void {
    if (effect.type === "view") {
      if (this.#options.hasFaultyPeers !== true) this.#checkView(node, effect.view);
      node.view = effect.view;
    }
    const event: NetEvent = { atMs: this.nowMs, node: node.id, effect };
    this.events.push(event);
    this.onEvent(event);
  }

  #checkView(node: NetNode, view: View): void {
    const key = `${view.id.number} ${view.id.proposer} ${view.members.find((m) => m.id === view.id.proposer)?.incarnation}`;
    const whole = JSON.stringify(view);
    const before = this.#membersOf.get(key);
    if (before !== undefined && before !== whole) throw new Error(`view ${key} is ${before} and ${whole}`);
    this.#membersOf.set(key, whole);
    if (view.id.number <= node.viewNumber) {
      throw new Error(`node ${node.id} went from view ${node.viewNumber} to ${view.id.number}`);
    }
    for (const member of view.members) {
      if (member.id === view.id.proposer) continue;
      if (!this.#acceptedBy.has(`${key} ${member.id} ${member.incarnation}`)) {
        throw new Error(`node ${member.id} never accepted view ${key}, which node ${node.id} installs`);
      }
    }
    node.viewNumber = view.id.number;
  }

  #carry(from: number, to: number, link: number, datagram: Datagram): void {
    this.datagrams += 1;
    if (datagram.type === "accept") {
      const proposer = this.#node(datagram.id.proposer).incarnation;
      const key = `${datagram.id.number} ${datagram.id.proposer} ${proposer}`;
      this.#acceptedBy.add(`${key} ${from} ${datagram.incarnation}`);
    }
    if (!this.filter(from, to, link, datagram) || this.#cuts.has(`${from} ${to} ${link}`)) return;
    const copies = this.#random.fraction() < (this.#options.duplicates ?? 0) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (this.loss > 0 && this.#random.fraction() < this.loss) continue;
      const [shortest, longest] = this.#options.latencyMs ?? [0.1, 0.5];
      const atMs = this.nowMs + this.#random.between(shortest, longest);
      this.at(atMs, () => {
        if (!this.#cuts.has(`${from} ${to} ${link}`)) this.input(to, { type: "datagram", from, link, datagram });
      });
    }
  }

  /** Runs something at a time. */
  at(atMs: number, run: () => void): void {
    this.#queue.at(atMs, run);
  }

  /** Lets time pass. */
  run(forMs: number): void {
    this.runUntil(() => false, forMs);
  }

  /** Advances time until the condition holds, for at most `forMs`; returns whether it does. */
  runUntil(done: () => boolean, forMs: number): boolean {
    if (!done()) this.#queue.runUntil(this.nowMs + forMs, done);
    return done();
  }

  /** The installed view of a running node. */
  viewOf(id: number): View | undefined {
    return this.#node(id).view;
  }

  /** The members a node believes in, as "1 2 3". */
  membersSeenBy(id: number): string {
    return (this.viewOf(id)?.members ?? []).map((member) => member.id).join(" ");
  }

  /** Each of these nodes has the same view of just these. */
  agree(ids: readonly number[]): boolean {
    const sorted = [...ids].sort((a, b) => a - b);
    const [first] = sorted;
    if (first === undefined) return true;
    const view = this.viewOf(first);
    if (view === undefined || view.members.map((member) => member.id).join(" ") !== sorted.join(" ")) return false;
    return sorted.every((id) => {
      const other = this.viewOf(id)?.id;
      return other?.number === view.id.number && other.proposer === view.id.proposer;
    });
  }
}
