// Tests the checker of lost changes. A change that is acknowledged and later refused counts as lost, unless it changed
// nothing.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ChangeOutcome } from "../../../runtime/kernel/messages.ts";
import { AcknowledgedChangeLost } from "./acknowledged-change-lost.ts";

const base = { adminEpoch: 0, epoch: 30, numUpdates: 0 };

/** Returns the violation, if any, for a change to epoch 30 that is acknowledged with `epoch` and then refused. */
function findingAfterDoneIn(epoch: number): string | undefined {
  const checker = new AcknowledgedChangeLost();
  const edits = [{ edit: "delete", path: [{ name: "configuration" }, { name: "alerts" }] }] as const;
  const answer = (outcome: ChangeOutcome) => checker.see({ seen: "change-answered", requestId: "c", outcome });
  checker.see({ seen: "change-asked", register: undefined, request: { id: "c", edits, base, who: "test", why: "" } });
  answer({ outcome: "done", version: { ...base, epoch } });
  return answer({ outcome: "refused", code: "stale", reason: "" });
}

test("a change that created a new version must not be refused later", () => {
  assert.notEqual(findingAfterDoneIn(31), undefined);
});

test("a change without effect may be refused as stale on a retry", () => {
  assert.equal(findingAfterDoneIn(30), undefined);
});
