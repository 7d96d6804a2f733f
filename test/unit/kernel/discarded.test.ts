// Tests which lost entries count as discarded changes. A snapshot replaces a log that has requests 1 to 5 of primary
// view 3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { discardedBy } from "../../../runtime/kernel/cib/discarded.ts";
import { DurableLog, RECENT_REQUESTS, snapshotOf } from "../../../runtime/kernel/cib/log.ts";
import { EMPTY_POSITION } from "../../../runtime/kernel/cib/selection.ts";
import { emptyCib, versionOf } from "../../../runtime/kernel/cib/version.ts";
import { numberAfterRecovery } from "../../../runtime/kernel/quorum/era.ts";

/** A log of this primary view, which remembers `count` requests from `firstEpoch` on. */
function logOf(primaryNumber: number, firstEpoch: number, count: number): DurableLog {
  const cib = emptyCib();
  const recentRequests = Array.from({ length: count }, (_, at) => ({
    id: `request-${firstEpoch + at}`,
    version: { ...versionOf(cib), epoch: firstEpoch + at },
  }));
  const numbers = { primaryNumber, adoptedPrimary: primaryNumber, promisedPrimary: primaryNumber };
  return new DurableLog({ cib, position: { ...EMPTY_POSITION, ...numbers }, recentRequests, entries: [], history: [] });
}

const causeOf = (replacement: DurableLog) => discardedBy(snapshotOf(replacement), logOf(3, 1, 5), false)?.cause;

test("a lost tail is discarded only across a recovery", () => {
  assert.equal(causeOf(logOf(4, 1, 4)), undefined);
  assert.equal(causeOf(logOf(numberAfterRecovery(2), 1, 4)), "recovery");
});

test("a node that is behind by more requests than the cluster remembers has lost nothing", () => {
  assert.equal(causeOf(logOf(numberAfterRecovery(3), 100, RECENT_REQUESTS)), undefined);
});
