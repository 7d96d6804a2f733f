// Fake `ctx.record`. Worlds that share a FakeRecord act as instances of one resource.

import type { SharedRecord } from "../context.ts";
import { AgentError } from "../errors.ts";
import { checkRecordValue } from "../grants/record-value.ts";

/** The record of a resource; a test may read and change it at any time. */
export interface FakeRecord {
  value?: string | undefined;
  /** Makes `replace` reject. `no-quorum`: nothing is written. `unknown-outcome`: the value is written anyway. */
  fault?: "no-quorum" | "unknown-outcome" | undefined;
}

export function fakeRecord(record: FakeRecord, guard: () => Promise<void>): SharedRecord {
  return {
    async get() {
      await guard();
      return record.value;
    },
    async replace(expected, value) {
      await guard();
      checkRecordValue(value);
      if (record.fault === "no-quorum") throw new AgentError("generic", "This node has no quorum.");
      const isExpected = record.value === expected;
      if (isExpected) record.value = value;
      if (record.fault === "unknown-outcome")
        throw new AgentError("generic", "It is unknown whether the record was replaced.");
      return isExpected;
    },
  };
}
