// Tests the mark of a result that does not show the state of its service.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { DOUBT, doubtOf } from "../../../runtime/model/history/doubts.ts";

const entry = (attributes) => element("lrm_rsc_op", attributes);

test("the mark decides, whatever the reason says", () => {
  assert.equal(doubtOf(entry({ [DOUBT]: "unreadable", "exit-reason": "Its agent cannot be called: x" })), "unreadable");
  assert.equal(doubtOf(entry({ [DOUBT]: "uncallable", "exit-reason": "no sandbox" })), "uncallable");
  assert.equal(doubtOf(entry({ "exit-reason": "no sandbox" })), undefined);
});

test("a node of level 8 says it only in the reason", () => {
  assert.equal(doubtOf(entry({ "exit-reason": "Its agent cannot be called: no sandbox" })), "uncallable");
  assert.equal(
    doubtOf(entry({ "exit-reason": "It may still run here, and its agent cannot tell. 503" })),
    "unreadable",
  );
});
