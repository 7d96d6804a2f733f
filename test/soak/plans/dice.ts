// The seeded choices of one cluster.

import { Random } from "../../../runtime/sim/random.ts";

export class Dice extends Random {
  constructor(seed: number) {
    super(`plans/${seed}`);
  }

  /** One of the texts, or else an empty one. */
  maybe(probability: number, ...texts: readonly string[]): string {
    return this.chance(probability) ? this.pick(texts) : "";
  }
}
