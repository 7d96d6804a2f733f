// The list of the problems that have been announced, and of those that have lately ended. It lies outside the log,
// because it must change without quorum. Copies merge entry by entry, so their order of arrival does not matter. See
// "Open problems" in docs/internals/replicated-state.md.

import type { Fault } from "../../../model/status/readiness-schema.ts";
import { compareText } from "../../../model/values/text.ts";
import type { Infer } from "../../wire/fields.ts";
import type { problemEntrySchema } from "../../wire/problems.ts";

/** An entry that has ended is kept, so that a node which returns with an older copy does not revive it. */
export const MAX_ENDED = 256;

export interface ProblemEntry extends Infer<typeof problemEntrySchema> {}
type Kind = ProblemEntry["kind"];
export type EntryFacts = Omit<ProblemEntry, "revision" | "sinceEpochMs" | "endedEpochMs">;

/** Asks the host to store the list. */
export interface SaveProblems {
  readonly type: "save-problems";
  readonly entries: readonly ProblemEntry[];
}

/** The members of an entry that only pages need in full. */
export const BLANK = { code: "", level: 1, title: "", text: "" } as const;

export const isOpen = ({ endedEpochMs }: ProblemEntry): boolean => endedEpochMs === undefined;
const idOf = ({ kind, key }: Pick<ProblemEntry, "kind" | "key">): string => `${kind} ${key}`;

export function knownFaults(entries: readonly ProblemEntry[]): Fault[] {
  return entries
    .filter((entry) => entry.kind === "fault" && isOpen(entry))
    .map(({ code, text, command = "", node }) => ({ code, text, command, ...(node !== undefined && { node }) }));
}

function supersedes(entry: ProblemEntry, known: ProblemEntry | undefined): boolean {
  if (known === undefined) return true;
  return (entry.revision - known.revision || compareText(JSON.stringify(entry), JSON.stringify(known))) > 0;
}

export class ProblemList {
  readonly #entries: Map<string, ProblemEntry>;
  readonly #changed = new Map<string, ProblemEntry>();
  readonly #written = new WeakSet<ProblemEntry>();
  #sorted: readonly ProblemEntry[] | undefined;

  constructor(saved: readonly ProblemEntry[] = []) {
    this.#entries = new Map(saved.map((entry) => [idOf(entry), entry]));
  }

  /** The oldest first. */
  get entries(): readonly ProblemEntry[] {
    this.#sorted ??= [...this.#entries.values()].sort(
      (first, second) => first.sinceEpochMs - second.sinceEpochMs || compareText(idOf(first), idOf(second)),
    );
    return this.#sorted;
  }

  open(...kinds: readonly Kind[]): ProblemEntry[] {
    return this.entries.filter((entry) => kinds.includes(entry.kind) && isOpen(entry));
  }

  /** Tells this cluster from others of the same name. If two partitions have each chosen one, the older counts. */
  get siteId(): string | undefined {
    return this.open("site")[0]?.key;
  }

  /** The entry may have ended. */
  find(kind: Kind, key: string): ProblemEntry | undefined {
    return this.#entries.get(idOf({ kind, key }));
  }

  begin(facts: EntryFacts, sinceEpochMs: number, epochMs = sinceEpochMs): void {
    this.update({ ...facts, sinceEpochMs: Math.max(0, Math.round(sinceEpochMs)) }, epochMs);
  }

  end(entry: ProblemEntry, epochMs: number): void {
    this.update({ ...entry, text: "", endedEpochMs: Math.max(0, Math.round(epochMs)) }, epochMs);
  }

  /** The clock orders the changes that two partitions make to one entry. */
  update(entry: Omit<ProblemEntry, "revision">, epochMs: number): void {
    const last = this.#entries.get(idOf(entry))?.revision ?? 0;
    const next = { ...entry, revision: Math.max(last + 1, Math.round(epochMs)) };
    this.#written.add(next);
    this.merge([next]);
  }

  isWrittenHere(entry: ProblemEntry): boolean {
    return this.#written.has(entry);
  }

  merge(entries: readonly ProblemEntry[]): void {
    for (const entry of entries) {
      if (!supersedes(entry, this.#entries.get(idOf(entry)))) continue;
      this.#entries.set(idOf(entry), entry);
      this.#changed.set(idOf(entry), entry);
      this.#sorted = undefined;
    }
  }

  /** The entries that have changed since the last call. */
  takeChanges(): ProblemEntry[] {
    const changed = [...this.#changed.values()];
    this.#changed.clear();
    if (changed.length > 0) this.#prune();
    return changed;
  }

  /** A page whose end is still to be told goes last. */
  #prune(): void {
    const isOwed = ({ told = {} }: ProblemEntry) => Number(Object.keys(told).length > 0);
    const ended = this.entries.filter((entry) => !isOpen(entry));
    ended.sort((first, second) => isOwed(second) - isOwed(first) || second.revision - first.revision);
    for (const entry of ended.slice(MAX_ENDED)) this.#entries.delete(idOf(entry));
    this.#sorted = undefined;
  }
}
