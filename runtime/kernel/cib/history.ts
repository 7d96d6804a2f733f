// Configuration change history with reverse patches. It is derived deterministically from the log and included in
// snapshots, so all nodes have the same.
//
// Agents may write with every monitor. So their changes do not count towards the limit, and older ones that follow each
// other are folded into one entry.

import type { CibChange, LogEntry, PastChange, Patchset } from "../messages.ts";
import { AGENTS, isByAgent } from "./authors.ts";
import type { Element } from "./element.ts";
import { applyPatchset, makePatchset } from "./patchset.ts";

/** Retention limits; the oldest changes are evicted first. */
export const HISTORY_CHANGES = 1000;
export const HISTORY_CHARACTERS = 6_000_000;
/** Larger changes keep only who, when and why, and can be neither shown nor undone. */
export const HISTORY_CHANGE_CHARACTERS = 2_000_000;
/** The fewest entries that are evicted together. All releases must agree on it. */
const EVICTION_BATCH = 50;
/** This many of the newest entries are not folded, because requests and files may be based on them. */
const UNFOLDED_ENTRIES = 1000;
/** Folding begins when it could save this many entries. */
const MAX_FOLDABLE = 1500;
/**
 * The most entries that a history can have: the counted changes, an entry of agents around each, and the foldable ones.
 */
export const HISTORY_ENTRIES = 2 * HISTORY_CHANGES + 1 + MAX_FOLDABLE;

/** The history entry of each log entry. The kernel's history and the store's share it. */
const cache = new WeakMap<LogEntry, PastChange>();

export class History {
  #changes: PastChange[] = [];
  #characters = 0;
  /** The changes that are not by agents. */
  #counted = 0;
  /** The number of agents' changes that directly follow another agent's change. */
  #foldable = 0;

  constructor(changes: readonly PastChange[]) {
    this.#replace(changes);
  }

  /** A copy of the entries, oldest first. */
  get changes(): readonly PastChange[] {
    return [...this.#changes];
  }

  /** Records a log entry. `before` and `after` are the durable documents around it. */
  add(entry: LogEntry, before: Element, after: Element): void {
    const change = cache.get(entry) ?? pastChange(entry, before, after);
    cache.set(entry, change);
    this.#push(change);

    if (this.#foldable > MAX_FOLDABLE) this.#replace(folded(this.#changes, after, UNFOLDED_ENTRIES));
    if (this.#foldable > 0 && this.#characters > HISTORY_CHARACTERS) this.#replace(folded(this.#changes, after, 0));
    if (this.#isFull) this.#evict();
  }

  get #isFull(): boolean {
    return this.#counted > HISTORY_CHANGES || this.#characters > HISTORY_CHARACTERS;
  }

  #evict(): void {
    for (let evicted = 0; evicted < EVICTION_BATCH || this.#isFull; evicted += 1) {
      const [oldest, next] = this.#changes;
      if (oldest === undefined || next === undefined) return;

      this.#changes.shift();
      this.#characters -= oldest.characters;
      if (!isByAgent(oldest)) this.#counted -= 1;
      else if (isFoldable(oldest, next)) this.#foldable -= 1;
    }
  }

  #replace(changes: readonly PastChange[]): void {
    this.#changes = [];
    [this.#characters, this.#counted, this.#foldable] = [0, 0, 0];
    for (const change of changes) this.#push(change);
  }

  #push(change: PastChange): void {
    if (!isByAgent(change)) this.#counted += 1;
    else if (isFoldable(this.#changes.at(-1), change)) this.#foldable += 1;
    this.#characters += change.characters;
    this.#changes.push(change);
  }
}

function isFoldable(previous: PastChange | undefined, change: PastChange): boolean {
  return previous !== undefined && isByAgent(previous) && isByAgent(change);
}

/**
 * Replaces each run of agents' changes by one entry with the number of the run's last change. The `kept` newest entries
 * stay as they are. `document` is the result of all changes.
 */
function folded(changes: readonly PastChange[], document: Element, kept: number): PastChange[] {
  const runs: PastChange[][] = [];
  changes.forEach((change, at) => {
    const run = runs.at(-1);
    if (run !== undefined && at < changes.length - kept && isFoldable(run[0], change)) run.push(change);
    else runs.push([change]);
  });

  const oldest = runs.findIndex((run) => run.length > 1);
  let after: Element | undefined = document;
  for (let at = runs.length - 1; oldest >= 0 && at >= oldest; at -= 1) {
    const run = runs[at] ?? [];
    const before: Element | undefined = run.reduceRight(reverted, after);
    const last = run.at(-1);
    if (last !== undefined && run.length > 1) runs[at] = [foldedChange(last, before, after)];
    after = before;
  }
  return runs.flat();
}

/**
 * The document before a change, given the one after it. Undefined if the change has no patch, or that does not apply.
 */
export function reverted(after: Element | undefined, { patch }: PastChange): Element | undefined {
  const patched = after && patch && applyPatchset(after, patch.back);
  return patched?.ok ? patched.cib : undefined;
}

function foldedChange(last: PastChange, before: Element | undefined, after: Element | undefined): PastChange {
  const { number, version, epochMs, changes } = last;
  const summary = { number, version, who: AGENTS, why: "all changes of agents since the previous entry", epochMs };
  if (before !== undefined && after !== undefined)
    return withPatch(summary, makePatchset(before, after), before, after);
  return { ...summary, changes, characters: summary.who.length + summary.why.length };
}

function pastChange({ index, who, why, epochMs, patchset }: LogEntry, before: Element, after: Element): PastChange {
  return withPatch({ number: index, version: patchset.target, who, why, epochMs }, patchset, before, after);
}

function withPatch(
  summary: Omit<PastChange, "changes" | "characters" | "patch">,
  forth: Patchset,
  before: Element,
  after: Element,
): PastChange {
  const back = makePatchset(after, before);
  // The version bump of the root does not count.
  const changes = Math.max(
    1,
    forth.changes.filter(({ path, operation }) => path.length > 0 || operation !== "modify").length,
  );
  const texts = summary.who.length + summary.why.length;
  const characters = lengthOf(forth.changes) + lengthOf(back.changes) + texts;
  if (characters > HISTORY_CHANGE_CHARACTERS) return { ...summary, changes, characters: texts };
  return { ...summary, changes, characters, patch: { forth, back } };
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

/**
 * Reconstructs the durable document after change `number` by applying reverse patches. For a number inside a folded
 * entry, the result is the document before that entry.
 */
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
      return {
        refused: `Change ${change.number} was too large for the history, so earlier versions cannot be restored.`,
      };
    }
    const patched = applyPatchset(found, change.patch.back);
    if (!patched.ok) return { refused: `Change ${change.number} cannot be reverted. ${patched.reason}` };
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
