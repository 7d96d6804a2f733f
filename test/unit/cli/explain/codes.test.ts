// The tables of reason codes and wait codes list exactly the codes that the scheduler's explanations use. The test
// finds those codes by searching the source.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { REASON_CODES, WAIT_CODES } from "../../../golden/explain/codes.ts";

const EXPLAIN = join(import.meta.dirname, "../../../../runtime/services/scheduler/explain");

function texts(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => readFileSync(join(directory, name), "utf8"));
}

/** Code sites: a field, an argument of the functions that build reasons, or the first column of a table of wordings. */
const PLACES = [
  /\bcode: "([a-z-]+)"/g,
  /\b(?:code: |cause\()[^,;"{}]*\? "([a-z-]+)"/g,
  /\b(?:code: |cause\()[^,;{}]*\? "[a-z-]+" : "([a-z-]+)"/g,
  /\b(?:cause|reason|byAttribute)\(\s*"([a-z-]+)"/g,
  /\bpropertyReason\(\s*[\w.]+,\s+"([a-z-]+)"/g,
  /: \[\s*"([a-z-]+)",\s+\(/g,
];

const sources = texts(EXPLAIN);
const recorded = new Set(
  PLACES.flatMap((place) => sources.flatMap((text) => [...text.matchAll(place)].flatMap((match) => match[1] ?? []))),
);

test("each code that is recorded is in the table", () => {
  assert.ok(recorded.size > 80, `${recorded.size} were found`);
  const missing = [...recorded].filter((code) => !(code in REASON_CODES) && !(code in WAIT_CODES));
  assert.deepEqual(missing, []);
});

test("each code of the tables is recorded somewhere", () => {
  const all = sources.join("\n");
  const unused = [...Object.keys(REASON_CODES), ...Object.keys(WAIT_CODES)].filter(
    (code) => !all.includes(`"${code}"`),
  );
  assert.deepEqual(unused, []);
});

test("the tables are sorted, and each code has a clause", () => {
  for (const table of [REASON_CODES, WAIT_CODES]) {
    assert.deepEqual(Object.keys(table), Object.keys(table).sort());
    for (const [code, text] of Object.entries(table)) assert.match(text, /^[a-z].*[^.]$/, code);
  }
});
