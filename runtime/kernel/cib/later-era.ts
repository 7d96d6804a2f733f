// Keeps nodes that have missed a recovery or a restore from acting in their old era. A view that would start the
// cluster without some node first listens for a later era, and has no quorum while it hears one.
//
// "The return of an earlier era" in ../quorum/eras.md has the argument.

import type { View } from "../membership/view.ts";
import { hasRunningMember } from "../quorum/effective.ts";
import { eraOf, eraOfId, FIRST_RECORDED_NUMBER } from "../quorum/era.ts";
import type { QuorumConfig } from "../quorum/types.ts";
import type { MemberStates } from "./selection.ts";

/** The nodes of every era but the first announce it to the absent ones this often. */
export const ERA_ANNOUNCEMENT_MS = 400;
/** How long a node listens, from its first view. That covers two announcements, so one may be lost. */
const LISTEN_MS = 2.5 * ERA_ANNOUNCEMENT_MS;
/** An era counts as gone after this silence. Its nodes do not announce it while they form a view. */
const SILENCE_MS = 10_000;

/** True if the view would start the cluster without one of its nodes. */
export function isPartialStart({ nodes }: QuorumConfig, view: View): boolean {
  const lacksNode = nodes.some(({ id, isRemoved }) => !isRemoved && !view.members.some((member) => member.id === id));
  return lacksNode && !hasRunningMember(view);
}

export class EraListener {
  #listensUntilMs: number | undefined;
  /** When each era was last announced. */
  readonly #lastHeardMs = new Map<number, number>();

  start(nowMs: number): void {
    this.#listensUntilMs ??= nowMs + LISTEN_MS;
  }

  heard(era: number, nowMs: number): void {
    this.#lastHeardMs.set(era, nowMs);
  }

  get listensUntilMs(): number {
    return this.#listensUntilMs ?? Number.NEGATIVE_INFINITY;
  }

  /**
   * The time until which the view is superseded by an era that it has heard. That is an era later than those of all
   * members, or one that none of them descends from. -Infinity if there is none.
   */
  supersededUntilMs(states: MemberStates): number {
    const numbers = [...states.values()].map(({ position, displaced }) => (displaced ?? position).adoptedPrimary);
    const recorded = [...states.values()].flatMap(({ era }) => era.eras);
    const known = [...numbers.map(eraOf), ...recorded.map(eraOfId)];
    const isRival = (era: number) => era >= eraOf(FIRST_RECORDED_NUMBER) && !known.includes(era);

    const later = [...this.#lastHeardMs].filter(([era]) => era > eraOf(Math.max(...numbers)) || isRival(era));
    return Math.max(...later.map(([, heardMs]) => heardMs)) + SILENCE_MS;
  }
}
