// Tests the durability checker: a missing confirmed write is a violation, unless an unconfirmed write replaced it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../runtime/kernel/cib/element.ts";
import type { LogPosition, StoreRecord } from "../../../runtime/kernel/messages.ts";
import type { NodeFacts } from "../observations.ts";
import { DiskForgets } from "./disk-forgets.ts";

const VERSION = { adminEpoch: 0, epoch: 1, numUpdates: 0 };
const CIB = element("cib", {});
const NODE: NodeFacts = {
  id: 1,
  name: "n1",
  power: "on",
  life: undefined,
  state: () => "stopped",
  active: () => [],
};

function position(promisedPrimary: number): LogPosition {
  return {
    primaryNumber: 1,
    index: 1,
    adoptedPrimary: 1,
    promisedPrimary,
    promisedMembers: [],
    intact: true,
    empty: false,
  };
}

/** A write of a whole snapshot, which holds the requests with these ids and a promise for this primary view. */
function whole(promisedPrimary: number, ...ids: string[]): StoreRecord {
  const recentRequests = ids.map((id) => ({ id, version: VERSION }));
  return { record: "whole", snapshot: { cib: CIB, position: position(promisedPrimary), recentRequests, history: [] } };
}

/**
 * Returns the violation, if any, when a store is opened with the requests `found` and the promise `promised`. The disk
 * has confirmed the first list of writes, and not the second.
 */
function violationOf(
  confirmed: readonly StoreRecord[],
  unconfirmed: readonly StoreRecord[],
  found: readonly string[],
  promised = 1,
): string | undefined {
  const checker = new DiskForgets();
  const by = { node: NODE, incarnation: 1 };
  checker.see({ seen: "persisting", ...by, records: confirmed });
  checker.see({ seen: "persisted", ...by, records: confirmed });
  checker.see({ seen: "persisting", ...by, records: unconfirmed });
  return opened(checker, found, promised);
}

function opened(checker: DiskForgets, found: readonly string[], promised = 1): string | undefined {
  const recentRequests = found.map((id) => ({ id, version: VERSION }));
  const initial = { cib: CIB, position: position(promised), recentRequests, entries: [], history: [] };
  return checker.see({ seen: "store-opened", node: NODE, initial });
}

test("confirmed writes must be present", () => {
  assert.equal(violationOf([whole(1, "a", "b")], [], ["a", "b"]), undefined);
  assert.match(violationOf([whole(1, "a", "b")], [], ["a"]) ?? "", /counts as whole, without b$/);
  assert.match(violationOf([whole(2, "a")], [], ["a"]) ?? "", /had promised 2, and its disk has promised 1/);
});

test("an unconfirmed snapshot replaces them completely or not at all", () => {
  assert.equal(violationOf([whole(1, "a", "b")], [whole(1, "a", "c")], ["a", "c"]), undefined);
  assert.equal(violationOf([whole(1, "a", "b")], [whole(1, "a", "c")], ["a", "b"]), undefined);
  assert.match(violationOf([whole(1, "a", "b")], [whole(1, "a", "c")], ["a"]) ?? "", /without b$/);
});

test("data that a process found at its start must be present at the next start", () => {
  const checker = new DiskForgets();
  assert.equal(opened(checker, ["a", "b"]), undefined);
  assert.match(opened(checker, ["a"]) ?? "", /without b$/);
});
