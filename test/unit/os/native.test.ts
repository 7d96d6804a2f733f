// Native calls answer with what the system says, and never throw.

import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { nativeProblem, RESOURCE, reapChild, setResourceLimit, setScheduling } from "../../../runtime/os/native.ts";

/** No process has it: above the highest pid that Linux gives. */
const NOBODY = 2 ** 22 + 1;

test("a process that is not there is an answer, not an error", () => {
  assert.equal(nativeProblem(), undefined);
  assert.equal(setScheduling(NOBODY, { policy: "ordinary" }), constants.errno.ESRCH);
  assert.equal(setResourceLimit(NOBODY, RESOURCE.locks, 1n), false);
  assert.equal(reapChild(NOBODY), false);
});
