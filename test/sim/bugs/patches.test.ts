// Tests that the source patches that inject bugs into the simulator's nodes (patches.ts) still fit the product's
// source. The slow tests of ../find-bugs.ts show that they take effect.

import assert from "node:assert/strict";
import { test } from "node:test";
import { transform } from "esbuild";
import { applyPatch, replace } from "./patch.ts";
import { PATCHED_FILES, PATCHES, patchedSource } from "./patches.ts";

/** The keywords and globals that patches use. */
const BUILT_IN = new Set(["const", "delete", "false", "if", "return", "this", "true", "undefined"]);

/**
 * The variables of `code` that `source` uses without a declaration. Throws for a syntax error or an unknown #member.
 */
async function unknownNames(source: string, code: string): Promise<string[]> {
  const words = code.match(/\b[a-z]\w*/gi)?.filter((word) => !BUILT_IN.has(word)) ?? [];
  // esbuild substitutes only variables that no scope declares.
  const define = Object.fromEntries(words.map((word) => [word, `__unknown_${word}`]));
  const output = await transform(source, { loader: "ts", define });
  return output.code.match(/(?<=__unknown_)\w+/g) ?? [];
}

for (const file of PATCHED_FILES) {
  test(`each patch of ${file} applies exactly once, and uses only known names`, async () => {
    const code = PATCHES.flatMap((patch) => (patch.file === file ? patch.code : [])).join(" ");
    assert.deepEqual(await unknownNames(patchedSource(file), code), []);
  });
}

test("a missing anchor, an ambiguous anchor and an unknown name are detected", async () => {
  // « and » mark the part of the anchor that the patch replaces.
  const patch = replace("sum.ts", "1 + «2»", "total");
  assert.throws(() => applyPatch("1 + 3;", patch, "isOn"), /0 matches/);
  assert.throws(() => applyPatch("1 + 2; 1 +\n2;", patch, "isOn"), /2 matches/);
  assert.deepEqual(await unknownNames(applyPatch("{ let total; } f(1 + 2);", patch, "isOn"), patch.code), ["total"]);
  await assert.rejects(unknownNames("class Sum { f() { this.#total; } }", ""));
});
