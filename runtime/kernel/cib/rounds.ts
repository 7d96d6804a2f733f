// Entries go to the members and to the disks in rounds. While one round is on its way, the next one gathers. Many writers then cost few datagrams and few
// syncs, and a single one waits for nothing.

import type { View } from "../membership/view.ts";
import type { KernelMessage } from "../messages.ts";

/** An entry on its way to a member. */
export type Append = Extract<KernelMessage, { type: "append" }>;

/** Earlier ones cannot read that more follows. They write the first entry of a round by itself. */
const LEVEL_OF_ROUNDS = 4;

/** The next round waits no longer for one that is late. A member that has missed an entry only notices it by the next one. */
export const ROUND_WAIT_MS = 100;

/** The coordinator's rounds in one view. */
export class Rounds {
  readonly #saysMore: boolean;
  readonly #gathered: Omit<Append, "committed">[] = [];
  /** Those that are not committed, each with the sequence of its last entry. */
  #open: { readonly last: number; readonly beganMs: number }[] = [];

  constructor(members: View["members"]) {
    this.#saysMore = members.every(({ featureLevel }) => featureLevel >= LEVEL_OF_ROUNDS);
  }

  /** Since when the members have the oldest entry that is not committed. */
  get oldestSinceMs(): number | undefined {
    return this.#open[0]?.beganMs;
  }

  /** When what has gathered goes out at the latest. */
  get deadlineMs(): number | undefined {
    const newest = this.#gathered.length === 0 ? undefined : this.#open.at(-1);
    return newest && newest.beganMs + ROUND_WAIT_MS;
  }

  add(message: Omit<Append, "committed">): void {
    this.#gathered.push(message);
  }

  /** The messages of the next round, if it is time for one. */
  next(committed: number, nowMs: number): readonly Append[] {
    this.#open = this.#open.filter(({ last }) => last > committed);
    const last = this.#gathered.at(-1);
    if (last === undefined || nowMs < (this.deadlineMs ?? nowMs)) return [];
    if (last.sequence > committed) this.#open.push({ last: last.sequence, beganMs: nowMs });
    return this.#gathered
      .splice(0)
      .map((one) => (one !== last && this.#saysMore ? { ...one, committed, more: true } : { ...one, committed }));
  }
}
