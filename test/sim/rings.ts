// A simulated cluster engine that agrees on views by itself, like Corosync, with a daemon on each running machine.
// Machines that reach each other form a ring. Their Systole processes form its group, and each is notified of every
// change.
//
// The engine detects a lost machine or link after a delay, and a process exit at once. It does not detect a paused
// process. Datagrams use the same links and ignore rings, so a process may receive from others before or after its
// engine lists them. Some rings are without quorum for a while, whatever their size.

import type { BackendVotes, NodeId } from "../../runtime/kernel/membership/view.ts";
import { given } from "../../runtime/kernel/objects.ts";
import type { Process } from "../../runtime/sim/process.ts";
import type { Random } from "../../runtime/sim/random.ts";
import type { Computer } from "./computer.ts";
import { isTwoNode, type Setup } from "./setups.ts";
import type { World } from "./world.ts";

/** Engine behaviour. All times in milliseconds. */
export interface RingDials {
  /** From the last sign of a computer until a ring without it. */
  readonly tokenMs: number;
  /** Maximum skew between the notifications of two processes. */
  readonly lagMs: number;
  /** Share of rings that lack quorum for no reason, and the mean duration. */
  readonly doubtRate: number;
  readonly doubtMs: number;
  /** Absent: the engine reports no votes. */
  readonly votes?: VoteDials;
}

export interface VoteDials {
  /** Votes of the quorum device; 0: there is none. */
  readonly device: number;
  /** Mean time for which the quorum device sticks to a ring. */
  readonly mindMs: number;
  /** Share of rings whose expected votes were overridden. */
  readonly shiftRate: number;
}

/** The minimum size of a partition that may act. */
export function fewestWithDevice(nodes: number, device: number): number {
  return majorityOf(nodes + device) - device;
}

function majorityOf(votes: number): number {
  return Math.floor(votes / 2) + 1;
}

export function drawRings(random: Random, { quorum }: Setup): RingDials {
  const countsVotes = random.chance(0.6) || quorum === "engineTwoNode" || quorum === "quorumDevice";
  const device = quorum === "quorumDevice" ? 1 : 0;
  const votes = { device, mindMs: random.between(1_000, 60_000), shiftRate: random.seldom(0.3) };
  return {
    ...(countsVotes ? { votes } : {}),
    tokenMs: random.between(200, 3_000),
    lagMs: random.pick([0, 5, 100]),
    doubtRate: random.seldom(0.3),
    doubtMs: random.between(100, 20_000),
  };
}

/** Interval at which the engine checks connectivity. */
const POLL_MS = 50;

interface Ring {
  readonly name: string;
  readonly nodes: readonly Computer[];
  /** No quorum before this. */
  readonly doubtUntilMs: number;
  /** Expected votes minus actual votes. */
  readonly shift: number;
}

/** The last notification of a process, and its delivery time. */
interface RingNotification {
  readonly text: string;
  readonly atMs: number;
}

/** The engine on all computers. */
export class Rings {
  /** After the faults no ring lacks quorum without reason. */
  honest = false;
  readonly #world: World;
  readonly #random: Random;
  readonly #dials: RingDials;
  /** By computer and boot: the ring that it is in. */
  readonly #ringOf = new Map<number, Ring>();
  /** By two computers in their boots: when they last reached one another. */
  readonly #reachedMs = new Map<number, number>();
  readonly #notified = new WeakMap<Process, RingNotification>();
  #rings = 0;
  /** The ring that has the quorum device's votes, and until when. */
  #chosen: { readonly ring: Ring; readonly untilMs: number } | undefined;

  constructor(world: World, random: Random, dials: RingDials) {
    this.#world = world;
    this.#random = random;
    this.#dials = dials;
    this.#schedulePoll();
  }

  #schedulePoll(): void {
    this.#world.queue.after(POLL_MS, () => {
      this.#poll();
      this.#schedulePoll();
    });
  }

  /** The computers in the engine's list of nodes. */
  get #listed(): Computer[] {
    return this.#world.nodes.filter(({ settings }) => settings.file !== undefined);
  }

  #poll(): void {
    const listed = this.#listed;
    const left = listed.filter((node) => node.power === "on");
    for (const a of left) for (const b of left) this.#noteReach(a, b);
    const rings: Ring[] = [];
    while (left.length > 0) {
      const nodes: Computer[] = [];
      for (const node of left) if (nodes.every((other) => this.#isLinked(node, other))) nodes.push(node);
      for (const node of nodes) left.splice(left.indexOf(node), 1);
      rings.push(this.#ringFor(nodes));
    }
    this.#choose(rings);
    for (const ring of rings) this.#notify(ring, listed.length);
  }

  /** The quorum device decides. */
  #choose(rings: readonly Ring[]): void {
    const { votes } = this.#dials;
    const { nowMs } = this.#world;
    const stays = this.#chosen !== undefined && rings.includes(this.#chosen.ring) && nowMs < this.#chosen.untilMs;
    if (votes === undefined || votes.device === 0 || rings.length === 0 || stays) return;
    this.#chosen = { ring: this.#random.pick(rings), untilMs: nowMs + this.#random.exponential(votes.mindMs) };
  }

  #noteReach(a: Computer, b: Computer): void {
    const { network, nowMs } = this.#world;
    if (a.id < b.id && network.reaches(a.id, b.id) && network.reaches(b.id, a.id)) {
      this.#reachedMs.set(pairOf(a, b), nowMs);
    }
  }

  #isLinked(a: Computer, b: Computer): boolean {
    const [low, high] = a.id < b.id ? [a, b] : [b, a];
    const reachedMs = this.#reachedMs.get(pairOf(low, high));
    return reachedMs !== undefined && this.#world.nowMs - reachedMs < this.#dials.tokenMs;
  }

  /** The one that they are in, if it has nobody else; a computer that has lost its power is missed for a while. */
  #ringFor(nodes: readonly Computer[]): Ring {
    const { nowMs } = this.#world;
    const [first] = nodes;
    const ring = first === undefined ? undefined : this.#ringOf.get(bootOf(first));
    if (ring?.nodes.length === nodes.length && nodes.every((node) => this.#ringOf.get(bootOf(node)) === ring))
      return ring;
    this.#rings += 1;
    const doubtMs =
      !this.honest && this.#random.chance(this.#dials.doubtRate) ? this.#random.exponential(this.#dials.doubtMs) : 0;
    const made = {
      name: `${first?.id}.${this.#rings}`,
      nodes,
      doubtUntilMs: nowMs + doubtMs,
      shift: this.#drawShift(),
    };
    for (const node of nodes) this.#ringOf.set(bootOf(node), made);
    return made;
  }

  #drawShift(): number {
    const { votes } = this.#dials;
    if (votes === undefined || this.honest || !this.#random.chance(votes.shiftRate)) return 0;
    return this.#random.pick([-2, -1, 1, 2]);
  }

  /** The engine's vote count in this ring. */
  #votesIn(ring: Ring, size: number): BackendVotes | undefined {
    const { votes } = this.#dials;
    if (votes === undefined) return undefined;
    const shift = this.honest ? 0 : ring.shift;
    if (votes.device === 0) return { expected: size + shift, twoNode: isTwoNode(this.#world.dials.setup) };
    const device = this.#chosen?.ring === ring ? votes.device : 0;
    return { expected: size + votes.device + shift, twoNode: false, device };
  }

  #notify(ring: Ring, size: number): void {
    const { nowMs, dials } = this.#world;
    const members: NodeId[] = ring.nodes.filter(({ life }) => life !== undefined).map(({ id }) => id);
    // Where Systole breaks ties, the engine is set up to let a half go on.
    const needed = dials.setup.quorum === "majority" ? size + 1 : size;
    const votes = this.#votesIn(ring, size);
    const enough =
      votes?.device === undefined
        ? 2 * ring.nodes.length >= needed
        : ring.nodes.length + votes.device >= majorityOf(votes.expected);
    const quorate = enough && (this.honest || nowMs >= ring.doubtUntilMs);
    const text = `${ring.name} ${members} ${quorate} ${votes?.expected} ${votes?.device}`;
    for (const { life, settings } of ring.nodes) {
      const notified = life && this.#notified.get(life);
      if (life === undefined || notified?.text === text) continue;
      const atMs = Math.max(notified?.atMs ?? 0, nowMs + this.#random.fraction() * this.#dials.lagMs);
      this.#notified.set(life, { text, atMs });
      // Nodes that are not in its file do not count.
      const view = {
        ring: ring.name,
        members: members.filter((id) => settings.knows(id)),
        quorate,
        ...given({ votes }),
      };
      this.#world.queue.at(atMs, () => life.setBackendView(view));
    }
  }
}

/** Greater than the number of machines, and than any boot count. */
const MANY = 4096;

/** Identifies one boot of a machine. Each boot has a new engine daemon. */
function bootOf({ id, boots }: Computer): number {
  return boots * MANY + id;
}

function pairOf(low: Computer, high: Computer): number {
  return bootOf(low) * MANY * MANY + bootOf(high);
}
