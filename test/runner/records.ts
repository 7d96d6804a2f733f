// Reads what reporter.mjs has written about the tests of a job.

import { existsSync, readFileSync } from "node:fs";
import { END_OF_FILE } from "./shard.ts";

export interface TestRecord {
  /** `ended`: a suite or parent whose tests have their own records. `finished`: no test is left in the process. */
  readonly outcome: "started" | "passed" | "failed" | "skipped" | "ended" | "noted" | "finished";
  readonly file: string;
  readonly name: string;
  readonly nesting: number;
  readonly durationMs?: number;
  /** The error, the reason for the skip, or the diagnostic. */
  readonly text?: string;
}

/** `files`: those of the job, in their order. */
export function readRecords(path: string, files: readonly string[]): TestRecord[] {
  // The last line is empty, or was cut off.
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];

  const records: TestRecord[] = [];
  let index = 0;
  for (const line of lines) {
    const record: Omit<TestRecord, "file"> = JSON.parse(line);
    if (record.name !== END_OF_FILE) records.push({ ...record, file: files[index] ?? "" });
    else if (record.outcome !== "started") index += 1;
  }
  return records;
}
