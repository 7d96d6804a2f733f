// User input can neither inject terminal escapes nor forge a line of output.

import assert from "node:assert/strict";
import { test } from "node:test";
import { oneLine } from "../../../runtime/model/one-line.ts";
import { problemText } from "../../../runtime/model/validate.ts";

test("newlines become spaces, and control characters are replaced", () => {
  assert.equal(oneLine("a \r\n  b\u001b[31m\u202ec"), "a b\ufffd[31m\ufffdc");
  assert.equal(oneLine("abcdef", 3), "abc…");
});

test("a problem of a CIB is one line, whatever the value that it quotes", () => {
  const text = problemText({
    severity: "error",
    code: "invalid-value",
    element: "nvpair",
    id: "x\nerror: forged",
    path: "/cib",
    text: 'name="\u001b[2J" is not true or false.',
  });
  assert.equal(text, '<nvpair id="x error: forged"> (/cib): name="\ufffd[2J" is not true or false.');
});
