// Entries go to the members and to the disks in rounds. While one round is on its way, the next one gathers. Many writers then cost few datagrams and few
// syncs, and a single one waits for nothing.

import type { View } from "../membership/view.ts";
import type { KernelMessage } from "../messages.ts";

/** An entry on its way to a member. */
export type Append = Extract<KernelMessage, { type: "append" }>;

/** Earlier ones cannot read that more follows. They write the first entry of a round by itself. */
const LEVEL_OF_ROUNDS = 4;

/** The coordinator's rounds in one view. */
export class Rounds {
  /** When the last one began. */
  beganMs = 0;
  readonly #saysMore: boolean;
  #gathered: Omit<Append, "committed">[] = [];
  #lastSent = 0;

  constructor(members: View["members"]) {
    this.#saysMore = members.every(({ featureLevel }) => featureLevel >= LEVEL_OF_ROUNDS);
  }

  add(message: Omit<Append, "committed">): void {
    this.#gathered.push(message);
  }

  /** The messages of the next round. None while the last one is not committed. */
  next(committed: number, nowMs: number): readonly Append[] {
    const last = this.#gathered.at(-1);
    if (last === undefined || committed < this.#lastSent) return [];
    this.#lastSent = last.sequence;
    this.beganMs = nowMs;
    return this.#gathered
      .splice(0)
      .map((one) => (one !== last && this.#saysMore ? { ...one, committed, more: true } : { ...one, committed }));
  }
}
