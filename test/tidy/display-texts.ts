// The `verb` and `detail` of a planned action are only for display. Decisions use `kind`, `nodes` and `interrupts`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { sources } from "./sources.ts";

/** The verbs of agents are typed and in lower case, so they may be compared. */
const MATCHING = [
  /\bverb [!=]== ["`][A-Z]/,
  /\["[A-Z][^\]]*\]\.includes\((\w+\.)?verb\)/,
  /\b(verb|detail)\??\.(startsWith|endsWith|includes|match|split)\(/,
  /\.(test|exec)\((\w+\.)?(verb|detail)\)/,
];

test("no code matches the verb or the detail of a planned action", () => {
  const found = sources
    .filter(({ path }) => path.startsWith("runtime/"))
    .flatMap(({ path, text }) => MATCHING.flatMap((pattern) => pattern.exec(text)?.[0].concat(` in ${path}`) ?? []));
  assert.deepEqual(found, []);
});
