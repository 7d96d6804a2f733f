// Tests how the console words events.

import assert from "node:assert/strict";
import { test } from "node:test";
import { shownEvent } from "../../../runtime/web/shown-event.ts";

test("the reason of a plan is not shown as something that has happened", () => {
  const text = "web fails over from n2 to n1";
  assert.equal(shownEvent({ code: "because", text }).text, `Decided: ${text}`);
  assert.equal(shownEvent({ code: "start-done", text }).text, text);
});
