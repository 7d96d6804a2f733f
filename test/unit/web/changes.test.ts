// Tests how the console lists past changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pastChange } from "../../../runtime/web/queries/changes.ts";

test("a reason of several lines becomes one line, and other control characters are replaced", () => {
  const version = { adminEpoch: 0, epoch: 2, numUpdates: 0 };
  const entry = {
    number: 1,
    epochMs: 0,
    changes: 1,
    characters: 1,
    version,
    who: "root",
    why: "a starts.\nb starts.\u001b",
  };
  assert.equal(pastChange(entry).reason, "a starts. b starts.\ufffd");
});
