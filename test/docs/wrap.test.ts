// The prose of all pages has one width. `npm run golden -- --rewrite` wraps it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allPages, assertPage, runtimePages } from "./pages.ts";
import { PROSE_COLUMNS, wrapProse } from "./wrap.ts";

/** Leaves room for a word of nine characters on its line. */
const LONG = "x".repeat(PROSE_COLUMNS - 10);

for (const [name, page, wrapped = page] of [
  ["a long paragraph is filled", `${LONG} first second\nthird`, `${LONG} first\nsecond third`],
  ["a list item keeps its indentation", `- ${LONG} first second\n- next`, `- ${LONG} first\n  second\n- next`],
  ["a code span is not split", `${LONG} \`systole status\``, `${LONG}\n\`systole status\``],
  ["a link is not split", `${LONG} [a page](page.md)`, `${LONG}\n[a page](page.md)`],
  ["no line becomes a list item", `${LONG} 123456789 - 1`, `${LONG}\n123456789 - 1`],
  ["short lines stay", "first\nsecond"],
  ["a table stays", `| ${LONG} | first second |`],
  ["code stays", `\`\`\`sh\n${LONG} first second\n\`\`\``],
] as const) {
  test(name, () => assert.equal(wrapProse(page), wrapped));
}

test("every page is wrapped", () => {
  for (const { path, text } of [...allPages(), ...runtimePages()]) assertPage(path, text);
});
