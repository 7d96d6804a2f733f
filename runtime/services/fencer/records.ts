// What was fenced, on every node, so that it is known when the coordinator is gone.

import type { FenceRecord } from "./terms.ts";

/** Fences that are remembered. */
export const MAX_FENCE_HISTORY = 100;

/** The ends of fences, oldest first. */
export class FenceRecords {
  readonly #records: FenceRecord[] = [];

  get all(): readonly FenceRecord[] {
    return this.#records;
  }

  remember(record: FenceRecord): void {
    this.#records.push(record);
    if (this.#records.length > MAX_FENCE_HISTORY) this.#records.shift();
  }

  /** Takes in those of another coordinator. Returns the ones that were not known yet. */
  learn(records: readonly FenceRecord[]): readonly FenceRecord[] {
    const key = (record: FenceRecord): string => `${record.target} ${record.epochMs} ${record.state}`;
    const known = new Set(this.#records.map(key));
    const unknown = records.filter((record) => !known.has(key(record)));
    for (const record of unknown) this.remember(record);
    this.#records.sort((a, b) => a.epochMs - b.epochMs);
    return unknown;
  }
}
