// Tests the ledger, which decides whether the loss of an acknowledged change is excused or is a bug. Letters are
// changes, and numbers are node ids. `missingFrom([])` lists all changes that the cluster must still have.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Ledger } from "./ledger.ts";

const BACKUP = { changes: ["a"], voters: [1, 2, 3] };

function ledgerWith(...changes: string[]): Ledger {
  const ledger = new Ledger();
  for (const change of changes) ledger.acknowledged(change);
  return ledger;
}

test("a change is required until its last copy is destroyed", () => {
  const ledger = ledgerWith("a", "b");
  // The list has the changes that remain on all disks after the store is replaced.
  ledger.storeReplaced(1, ["a", "a", "b"]);
  assert.deepEqual(ledger.missingFrom([]), ["a", "b"]);

  ledger.storeReplaced(2, ["a"]);
  assert.deepEqual(ledger.missingFrom([]), ["a"]);
});

test("an accepted loss excuses neither what a survivor has nor a later change", () => {
  const ledger = ledgerWith("a", "b", "c");
  // The operator accepts loss on node 1, in a view of nodes 1 and 2 with these changes on their disks.
  ledger.lossAccepted(
    1,
    new Map([
      [1, ["a"]],
      [2, ["a", "b"]],
    ]),
  );
  ledger.acknowledged("d");
  assert.deepEqual(ledger.missingFrom([]), ["a", "b", "d"]);
});

test("stray restores excuse nothing, also one after the other", () => {
  const ledger = ledgerWith("a", "b");
  for (const node of [1, 2, 3]) {
    ledger.storeReplaced(node, ["a", "b"], BACKUP);
    ledger.primaryFormed([1, 2, 3]);
  }
  assert.deepEqual(ledger.missingFrom(["a"]), ["b"]);
});

test("a restored majority excuses what the backup lacks, and only once", () => {
  const ledger = ledgerWith("a", "b");
  for (const node of [1, 2]) ledger.storeReplaced(node, ["a", "b"], BACKUP);
  ledger.primaryFormed([1, 2]);
  ledger.acknowledged("c");
  ledger.primaryFormed([1, 2, 3]);
  assert.deepEqual(ledger.missingFrom([]), ["a", "c"]);
});
