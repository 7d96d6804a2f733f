// Configuration change history with reverse patches. It is derived deterministically from the log and included in snapshots, so all nodes have the same.

import type { CibChange, LogEntry, PastChange } from "../messages.ts";
import type { Element } from "./element.ts";
import { applyPatchset, makePatchset } from "./patchset.ts";

/** Retention limits; the oldest changes are evicted first. */
export const HISTORY_CHANGES = 1000;
export const HISTORY_CHARACTERS = 6_000_000;
/** Larger changes keep only who, when and why, and can be neither shown nor undone. */
export const HISTORY_CHANGE_CHARACTERS = 2_000_000;
/** Evict in batches, to do it rarely. */
const EVICTION_BATCH = 50;

/** Shared between the kernel's history and the store's. */
const cache = new WeakMap<LogEntry, PastChange>();

export class History {
  readonly #changes: PastChange[];
  #characters = 0;

  constructor(changes: readonly PastChange[]) {
    this.#changes = [...changes];
    for (const { characters } of changes) this.#characters += characters;
  }

  /** Oldest first. */
  get changes(): readonly PastChange[] {
    return [...this.#changes];
  }

  /** `before` and `after` are the durable documents around the entry. */
  add(entry: LogEntry, before: Element, after: Element): void {
    const change = cache.get(entry) ?? pastChange(entry, before, after);
    cache.set(entry, change);
    const all = this.#changes;
    all.push(change);
    this.#characters += change.characters;
    if (all.length <= HISTORY_CHANGES && this.#characters <= HISTORY_CHARACTERS) return;
    let evicted = 0;
    for (; evicted < all.length - 1; evicted += 1) {
      if (evicted >= EVICTION_BATCH && this.#characters <= HISTORY_CHARACTERS) break;
      this.#characters -= all[evicted]?.characters ?? 0;
    }
    all.splice(0, evicted);
  }
}

function pastChange(entry: LogEntry, before: Element, after: Element): PastChange {
  const { index, who, why, epochMs, patchset } = entry;
  const back = makePatchset(after, before);
  // The version bump of the root does not count.
  const changes = Math.max(
    1,
    patchset.changes.filter(({ path, operation }) => path.length > 0 || operation !== "modify").length,
  );
  const summary = { number: index, version: patchset.target, who, why, epochMs, changes };
  const characters = lengthOf(patchset.changes) + lengthOf(back.changes) + who.length + why.length;
  if (characters > HISTORY_CHANGE_CHARACTERS) return { ...summary, characters: who.length + why.length };
  return { ...summary, characters, patch: { forth: patchset, back } };
}

/** Approximate serialized size. */
function lengthOf(changes: readonly CibChange[]): number {
  let length = 0;
  for (const change of changes) {
    for (const step of change.path) length += step.name.length + (step.id?.length ?? 0);
    if (change.operation === "create") length += elementLength(change.element);
    else if (change.operation === "modify") {
      for (const name in change.set) length += name.length + (change.set[name]?.length ?? 0);
      for (const name of change.unset) length += name.length;
    }
  }
  return length;
}

function elementLength(element: Element): number {
  let length = element.name.length;
  for (const name in element.attributes) length += name.length + (element.attributes[name]?.length ?? 0);
  for (const child of element.children) length += elementLength(child);
  return length;
}

/** Reconstructs the durable document after change `number` by applying reverse patches. */
export function documentAfter(
  document: Element,
  history: readonly PastChange[],
  number: number,
): { readonly document: Element } | { readonly refused: string } {
  let found = document;
  for (let at = history.length - 1; at >= 0; at -= 1) {
    const change = history[at];
    if (change === undefined || change.number <= number) break;
    if (change.patch === undefined) {
      return { refused: `Change ${change.number} was too long to be remembered, so what was before it is not known.` };
    }
    const patched = applyPatchset(found, change.patch.back);
    if (!patched.ok) return { refused: `Change ${change.number} cannot be taken back in memory. ${patched.reason}` };
    found = patched.cib;
  }
  const oldest = history[0]?.number;
  if (oldest === undefined || number < oldest - 1) {
    return {
      refused: `The history does not reach back to change ${number}: it begins with ${oldest ?? "the next one"}.`,
    };
  }
  return { document: found };
}
