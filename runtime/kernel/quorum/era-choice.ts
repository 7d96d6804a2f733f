// Decides which stores count in a view whose members come from different eras or backups. A pure function of their
// states, so all members agree. eras.md explains the four rules and their order.
//
// A view is "divided" if its eras cannot be ordered: each part then goes on as if the others were cut off.

import { compareLogs } from "../cib/log.ts";
import type { NodeId } from "../membership/view.ts";
import type { EraReport, LogPosition } from "../messages.ts";
import { eraId, isRestored } from "./era.ts";

/**
 * How long an era must have been primary to keep running beside a rival with quorum. A node that has just booted is
 * primary by itself for a moment, before it meets the others.
 */
const SETTLED_MS = 5_000;

export interface MemberStore extends EraReport {
  readonly id: NodeId;
  readonly position: LogPosition;
}

/** A group of stores that can be merged without an operator: `head` has the best log, which covers all `stores`. */
interface Side {
  readonly head: MemberStore;
  readonly stores: readonly MemberStore[];
}

export interface EraChoice {
  /** The members whose store has lost. Its content is ignored, and it has no vote. */
  readonly displaced: readonly NodeId[];
  /** Restored stores that have a vote. */
  readonly founders: readonly NodeId[];
}

/** The result if the eras cannot be ordered: the view is divided into parts. */
export interface EraConflict {
  /** Each member is in one part. */
  readonly parts: readonly (readonly NodeId[])[];
  /** The first part may be primary meanwhile. The others never are. */
  readonly firstContinues: boolean;
}

/** Chooses the stores that count, or divides the view. `members` must be in the order of the view. */
export function chooseEra(members: readonly MemberStore[]): EraChoice | EraConflict {
  const intact = members.filter(({ position }) => position.intact);
  const restored = members.filter(({ position }) => isRestored(position));
  const eras = sidesOf(intact, succeeds);
  const backups = sidesOf(restored, (head, store) => head.backup === store.backup);
  const preferring = (side: Side | undefined, founders: readonly MemberStore[]): EraChoice => ({
    displaced: idsOf([...intact, ...restored].filter((store) => !side?.stores.includes(store))),
    founders: idsOf(founders),
  });

  // The eras that were primary until now, or could be. Half of the votes may be a quorum, by a fence, an arbiter or the
  // lowest id.
  const quorate = eras.filter((side) => primaryForMs(side) >= 0 || shareOfVotes(side, members) >= 0.5);
  const continuing = continuingSide(quorate);
  const ranked = eras.toSorted((a, b) => Number(b === continuing) - Number(a === continuing));

  // Rule 1: the operator's choice wins.
  const chosen = chosenStore(members);
  if (chosen !== undefined) return preferring(sideOf(chosen, [...ranked, ...backups]), []);

  // Rule 2: a majority with the same backup wins, unless an intact era can go on or is unknown to the backup.
  const majority = backups.find((side) => shareOfVotes(side, members) > 0.5);
  const knowsAllEras = intact.every((store) => majority?.stores.some((founder) => knowsEraOf(founder, store)));
  if (majority !== undefined && quorate.length === 0 && knowsAllEras) return preferring(majority, majority.stores);

  // Rules 3 and 4: the only era wins, unless there are signs of an absent one. Otherwise the view is divided.
  if (eras.length > 1) {
    const parts = ranked.map((side) => idsOf(members.filter((member) => sideOf(member, ranked) === side)));
    return { parts, firstContinues: continuing !== undefined };
  }

  const [era] = eras;
  const conflict = era && conflictWithAbsentEra(era, members);
  if (conflict !== undefined) return conflict;

  // A restored store that crashed between its promise and the adoption of this era has forgotten nothing of the era, so
  // it keeps its vote.
  const interrupted = restored.filter(({ position }) => eraId(position) === era?.head.eras.at(-1));
  return preferring(era ?? backups[0], interrupted);
}

/**
 * Returns a conflict if the only era that is present must not start, because a member knows of another: it holds a
 * backup from an unknown era, or has waited in a divided view. An era that is running is not stopped.
 */
function conflictWithAbsentEra(era: Side, members: readonly MemberStore[]): EraConflict | undefined {
  if (primaryForMs(era) >= 0) return undefined;

  const witnesses = members.filter((store) => isRestored(store.position) && !knowsEraOf(era.head, store));
  if (witnesses.length === 0 && !currentStores(era).some(({ awaitsChoice }) => awaitsChoice)) return undefined;

  const others = members.filter((member) => !witnesses.includes(member));
  return { parts: [others, witnesses].filter(({ length }) => length > 0).map(idsOf), firstContinues: false };
}

/** True if the first store's log lists the era of `store`. The first era has no id, and all others descend from it. */
function knowsEraOf({ eras }: MemberStore, store: MemberStore): boolean {
  const era = store.eras.at(-1);
  return era === undefined || eras.includes(era);
}

function succeeds(head: MemberStore, store: MemberStore): boolean {
  return compareLogs(head.position, store.position) >= 0 && knowsEraOf(head, store);
}

/** Groups the stores under the heads that cover them, the best log first. A common ancestor is on several sides. */
function sidesOf(stores: readonly MemberStore[], covers: (head: MemberStore, store: MemberStore) => boolean): Side[] {
  const sides: Side[] = [];
  for (const head of stores.toSorted((a, b) => compareLogs(b.position, a.position))) {
    if (sides.some((side) => side.stores.includes(head))) continue;
    sides.push({ head, stores: stores.filter((store) => covers(head, store)) });
  }
  return sides;
}

/** The first side that has the store. A store that is on no side, such as an empty one, goes with the first of all. */
function sideOf(store: MemberStore, sides: readonly Side[]): Side | undefined {
  return sides.find(({ stores }) => stores.includes(store)) ?? sides[0];
}

/** The store of the node on which the operator has last accepted a loss. */
function chosenStore(members: readonly MemberStore[]): MemberStore | undefined {
  const latestMs = Math.min(...members.flatMap(({ chosenAgoMs }) => chosenAgoMs ?? []));
  return members.find(({ chosenAgoMs }) => chosenAgoMs === latestMs);
}

/** The side's share of all votes, from 0 to 1, counted by the voters in the side's own log. */
function shareOfVotes({ head, stores }: Side, members: readonly MemberStore[]): number {
  return stores.reduce((sum, store) => sum + (head.votes[members.indexOf(store)] ?? 0), 0) / head.allVotes;
}

/** The side's stores that are in the era of its head, and not in an earlier one. */
function currentStores({ head, stores }: Side): MemberStore[] {
  return stores.filter(({ eras }) => eras.at(-1) === head.eras.at(-1));
}

/** How long the side has been primary. Negative if it was not primary before this view. */
function primaryForMs(side: Side): number {
  return Math.max(...currentStores(side).map((store) => store.primaryForMs ?? -1));
}

/**
 * The side that stays primary in a divided view: the one that has been primary longest. A side that runs is not
 * stopped, but none is started.
 */
function continuingSide(quorate: readonly Side[]): Side | undefined {
  const [senior] = quorate.toSorted((a, b) => primaryForMs(b) - primaryForMs(a));
  const neededMs = quorate.length === 1 ? 0 : SETTLED_MS;
  return senior !== undefined && primaryForMs(senior) >= neededMs ? senior : undefined;
}

function idsOf(stores: readonly MemberStore[]): NodeId[] {
  return stores.map(({ id }) => id);
}
