// The fence history. Every node keeps it, so that it outlives the coordinator.

import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { FenceRecord } from "./types.ts";

/** The latest fence records, oldest first. */
export class FenceRecords {
  readonly #records: FenceRecord[] = [];

  get all(): readonly FenceRecord[] {
    return this.#records;
  }

  remember(record: FenceRecord): void {
    this.#records.push(record);
    if (this.#records.length > MESSAGE_LIMITS.fenceRecords) this.#records.shift();
  }

  /** Merges the records of another coordinator, and returns the new ones. */
  learn(records: readonly FenceRecord[]): readonly FenceRecord[] {
    const key = (record: FenceRecord): string => `${record.target} ${record.epochMs} ${record.state}`;
    const known = new Set(this.#records.map(key));
    const unknown = records.filter((record) => !known.has(key(record)));
    for (const record of unknown) this.remember(record);
    this.#records.sort((a, b) => a.epochMs - b.epochMs);
    return unknown;
  }
}
