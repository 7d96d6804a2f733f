// Tests the escaping of control characters on stdout and stderr, and the size of a terminal.

import assert from "node:assert/strict";
import { test } from "node:test";
import { control, type Output, outputTo, terminalSize } from "../../../runtime/os/terminal.ts";

const RED = "\u001b[31m";

function written(method: keyof Output, text: string, outIsTerminal: boolean): string {
  const chunks: string[] = [];
  const write = (chunk: string): void => void chunks.push(chunk);
  outputTo({ writeOut: write, writeErr: write, outIsTerminal })[method](text);
  return chunks.join("");
}

test("a sequence passes only if the program has made it", () => {
  for (const method of ["out", "err", "data"] as const)
    assert.equal(written(method, `${control(RED)}a${RED}\r\tü\n`, true), `${RED}a\\u001b[31m\\u000d\tü\n`, method);
});

test("in a pipe, data is exact and text is escaped", () => {
  assert.equal(written("data", "\r\u009b\u202e", false), "\r\u009b\u202e");
  assert.equal(written("out", "\r\u009b\u202e", false), "\\u000d\\u009b\\u202e");
});

test("JSON keeps its value, whatever characters it holds", () => {
  const value = Array.from({ length: 0x10000 }, (_, code) => `\\${String.fromCharCode(code)}`).join("");
  const json = written("out", JSON.stringify(value), false);

  assert.doesNotMatch(json, /[\p{Cc}\p{Bidi_Control}]/u);
  assert.ok(JSON.parse(json) === value);
});

test("a terminal without a size has 80 columns and 24 rows", () => {
  assert.deepEqual(terminalSize({}), { columns: 80, rows: 24 });
  assert.deepEqual(terminalSize({ columns: 0, rows: 0 }), { columns: 80, rows: 24 });
  assert.deepEqual(terminalSize({ columns: 132, rows: 0 }), { columns: 132, rows: 24 });
});
