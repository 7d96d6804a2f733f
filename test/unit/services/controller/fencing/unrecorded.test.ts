// Tests which fences of remote nodes still count after they have succeeded while a view was forming.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Fences } from "../../../../../runtime/services/controller/fencing/fences.ts";

const RECORD = { target: "r1", action: "reboot", state: "done", epochMs: 0 };
const primary = (primaryNumber: number) => ({ primary: true, primaryNumber });
const NOT_PRIMARY = { primary: false, primaryNumber: 0 };

const CASES = [
  { what: "counts in the next primary view", before: primary(4), after: primary(5), counts: true },
  { what: "is repeated if another primary view came between", before: primary(4), after: primary(6), counts: false },
  { what: "is repeated if the next view is not primary", before: primary(4), after: NOT_PRIMARY, counts: false },
  { what: "is repeated if its own view was not primary", before: NOT_PRIMARY, after: primary(1), counts: false },
  { what: "is repeated after a step down", before: primary(4), after: primary(5), stepsDown: true, counts: false },
];

for (const { what, before, after, stepsDown, counts } of CASES) {
  test(`such a fence ${what}`, () => {
    const fences = new Fences({ nodes: [] }, undefined, () => {});
    fences.takeUnrecorded(before);
    fences.ordered(RECORD, () => 0);
    fences.keepUnrecorded(RECORD);
    fences.ended(RECORD, true);
    if (stepsDown) fences.giveUpRequests();

    assert.deepEqual(fences.takeUnrecorded(after), counts ? [RECORD] : []);
    assert.deepEqual(fences.takeUnrecorded(primary(after.primaryNumber + 1)), []);
  });
}
