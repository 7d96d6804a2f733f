// Tests the text form of the token with which a new node joins.
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatToken, readToken } from "../../../runtime/protocol/joining.ts";

test("a token cannot be mistaken for an option, and a partial token is invalid", () => {
  const token = { address: "2001:db8::1", port: 7405, secret: Buffer.alloc(24, 0xfb) };
  const word = formatToken(token);
  assert.match(word, /^[A-Za-z]/);
  assert.deepEqual(readToken(` ${word}\n`), token);
  assert.equal(readToken(word.slice(0, -3)), undefined);
});
