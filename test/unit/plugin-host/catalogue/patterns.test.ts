// Tests that parameter patterns match as in JavaScript, with bounded work, and independently of any clock. JavaScript's
// own RegExp is the model.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import * as Type from "typebox";
import { boundedPattern, StepLimitExceeded } from "../../../../runtime/plugin-host/catalogue/bounded-pattern.ts";
import { readParameters } from "../../../../runtime/plugin-host/catalogue/parameters.ts";
import { runs } from "../../../runs.ts";

function agrees(pattern: string, text: string): void {
  const native = new RegExp(pattern, "u").test(text);
  assert.equal(boundedPattern(pattern)(text), native, `${pattern} on ${JSON.stringify(text)}`);
}

test("patterns of every kind match as in JavaScript", () => {
  const texts = [
    "",
    "a",
    "ab",
    "aab",
    "abab",
    "/run/x",
    "10.0.0.1",
    "é",
    "😀",
    "a😀b",
    "a\nb",
    "\u00a0x",
    "2026-12-18",
    "foobar",
  ];
  const patterns = [
    ...[
      "",
      "^/",
      "^$",
      "b$",
      "a|b",
      "(a|b)+$",
      "^(ab)*$",
      "a{2}",
      "^a{0,1}b",
      "^(a?){3}$",
      "a+?b",
      ".",
      "^.$",
      "^[^a]$",
    ],
    ...[
      "\\s",
      "\\S$",
      "\\w+",
      "\\bfoo",
      "\\Boo\\B",
      "\\p{L}",
      "^\\P{L}",
      "\\u{1F600}",
      "^[\\u{1F600}-\\u{1F610}]$",
      "\\d{4}-\\d\\d",
    ],
    ...["^(?=a)", "^(?!a)", "(?<=a)b", "(?<!a)b", "foo(?=bar)", "(?<=(?:a|b)+)b$", "^(?:(?!ab).)*$"],
    ...["(a)\\1", "^(a|b)\\1$", "(?<x>ab)\\k<x>", "^(?:(a)|b)*\\1$", "(a*)*\\1b", "(?<=\\1(a))b"],
  ];
  for (const pattern of patterns) for (const text of texts) agrees(pattern, text);
});

test("random patterns match as in JavaScript", () => {
  const atom = fc.constantFrom("a", "b", ".", "[ab]", "[^a]", "\\b", "^", "$", "(?=b)", "(?!a)", "(?<=a)");
  const { pattern } = fc.letrec((tie) => ({
    pattern: fc.oneof(
      { maxDepth: 4, withCrossShrink: true },
      atom,
      fc.tuple(tie("pattern"), tie("pattern")).map((both) => both.join("")),
      fc.tuple(tie("pattern"), tie("pattern")).map((both) => `(?:${both.join("|")})`),
      fc
        .tuple(tie("pattern"), fc.constantFrom("*", "+", "?", "{2}", "{1,3}", "*?"))
        .map(([one, count]) => `(${one})${count}`),
    ),
  }));
  const text = fc.string({ unit: fc.constantFrom("a", "b", "c"), maxLength: 6 });
  fc.assert(
    fc.property(pattern, text, (one, value) => agrees(String(one), value)),
    { numRuns: runs(5_000), seed: 1 },
  );
});

test("patterns with catastrophic backtracking in JavaScript terminate", () => {
  const long = `${"a".repeat(5_000)}b`;
  for (const pattern of ["^(a+)+$", "^(a|a)*$", "^(a*)*$", "^(a|aa)+$", "(.*a){12}$"])
    assert.equal(boundedPattern(pattern)(long), false, pattern);
  assert.equal(boundedPattern("^(a+)+b$")(long), true);
  assert.throws(() => boundedPattern("^(?:(?:.?){9000}){9000}c$")(long), StepLimitExceeded);
});

test("no check of a parameter or a request reads a clock", () => {
  for (const name of [
    "catalogue/patterns.ts",
    "catalogue/bounded-pattern.ts",
    "catalogue/parameters.ts",
    "capabilities/grants.ts",
    "../../sdk/grants/matcher.ts",
  ]) {
    const source = readFileSync(join(import.meta.dirname, "../../../../runtime/plugin-host", name), "utf8");
    assert.doesNotMatch(source, /performance|Date\.now|setTimeout|node:vm|timeout:/, `${name}: a busy machine is late`);
  }
});

test("patterns within lists, objects and choices are checked too", () => {
  const word = Type.String({ pattern: "^a+$" });
  const schema = Type.Object({
    list: Type.Array(word),
    choice: Type.Union([word, Type.Integer()]),
    object: Type.Object({ inner: word }),
  });
  const right = { list: ["a", "aa"], choice: 3, object: { inner: "a" } };
  assert.deepEqual(readParameters(schema, right, "web").values, right);
  for (const wrong of [{ list: ["a", "b"] }, { choice: "b" }, { object: { inner: "b" } }])
    assert.throws(() => readParameters(schema, { ...right, ...wrong }, "web"), { code: "plugin-parameters" });
});

test("every pattern of the bundled plugins is supported", () => {
  const root = join(import.meta.dirname, "../../../..");
  let count = 0;
  for (const directory of ["plugins", "templates"]) {
    for (const name of readdirSync(join(root, directory), { recursive: true, encoding: "utf8" })) {
      if (!name.endsWith(".ts")) continue;
      for (const [, written] of readFileSync(join(root, directory, name), "utf8").matchAll(/pattern: (".*?[^\\]")/g)) {
        const pattern: string = JSON.parse(written ?? "");
        for (const text of ["", "/srv/a", "10.0.0.1", "fe80::1", "eth0", "https://a.example/b", "A_b"])
          agrees(pattern, text);
        count += 1;
      }
    }
  }
  assert.ok(count > 5, `${count} patterns`);
});
