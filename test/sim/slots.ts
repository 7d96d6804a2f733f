// The shared disk with the SBD slots, through which nodes request each other's reset. It is slow, and at times
// unreachable for one node or all.

import type { Incarnation } from "../../runtime/kernel/membership/view.ts";
import type { SbdSlotOrder } from "../../runtime/kernel/watchdog/types.ts";
import type { EventQueue } from "../../runtime/sim/queue.ts";
import type { Random } from "../../runtime/sim/random.ts";

const LATENCY_MS = 20;

export class Slots {
  readonly #queue: EventQueue;
  readonly #random: Random;
  /** By node, the incarnation whose reset is requested. */
  readonly #resetRequested = new Map<string, Incarnation>();
  /** A fault makes every reading and writing fail. */
  readonly #isFailing: () => boolean;
  /** One entry for each fault that has cut the path from a node to the disk. */
  readonly #cutPaths = new Set<{ readonly node: string }>();

  constructor(queue: EventQueue, random: Random, isFailing: () => boolean) {
    this.#queue = queue;
    this.#random = random;
    this.#isFailing = isFailing;
  }

  /** The node cannot reach the disk; call what it returns to repair that. */
  cutPath(node: string): () => void {
    const path = { node };
    this.#cutPaths.add(path);
    return () => this.#cutPaths.delete(path);
  }

  #reaches(node: string): boolean {
    return !this.#isFailing() && ![...this.#cutPaths].some((path) => path.node === node);
  }

  clear(node: string, incarnation: Incarnation): void {
    if ((this.#resetRequested.get(node) ?? 0) < incarnation) this.#resetRequested.delete(node);
  }

  /** Responds only if the disk is reachable. */
  read(node: string, answer: (isResetRequested: boolean) => void): void {
    this.#queue.after(this.#random.exponential(LATENCY_MS), () => {
      const isResetRequested = this.#resetRequested.has(node);
      if (this.#reaches(node)) this.#queue.after(this.#random.exponential(LATENCY_MS), () => answer(isResetRequested));
    });
  }

  write(by: string, { node, incarnation = 0 }: SbdSlotOrder, answer: (problem: string | undefined) => void): void {
    this.#queue.after(this.#random.exponential(LATENCY_MS), () => {
      const reaches = this.#reaches(by);
      if (reaches) this.#resetRequested.set(node, incarnation);
      answer(reaches ? undefined : "The shared disk does not answer.");
    });
  }
}
