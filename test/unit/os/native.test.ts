// Native calls return the system's result, and never throw.

import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { RESOURCE, reapChild, setResourceLimit, setScheduling } from "../../../runtime/os/native.ts";

/** Above the highest pid that Linux assigns. */
const MISSING_PID = 2 ** 22 + 1;

test("a missing process is a result, not an exception", () => {
  assert.equal(setScheduling(MISSING_PID, { policy: "ordinary" }), constants.errno.ESRCH);
  assert.equal(setResourceLimit(MISSING_PID, RESOURCE.locks, 1n), false);
  assert.equal(reapChild(MISSING_PID), false);
});
