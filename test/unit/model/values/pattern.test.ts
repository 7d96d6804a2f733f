// Patterns have the semantics of the C library. The expected results come from regcomp and regexec of glibc 2.36
// (REG_EXTENDED).

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_STEPS, readPattern, readResourcePattern } from "../../../../runtime/model/values/pattern.ts";

/** The match followed by its groups, undefined without a match, or "fault" if the pattern is refused. */
function parts(pattern: string, text: string): readonly (string | undefined)[] | string | undefined {
  const read = readPattern(pattern);
  return "fault" in read ? "fault" : read.match(text);
}

/** Each row: the pattern, the text, and the expected parts. */
const CASES: readonly (readonly [string, string, readonly (string | undefined)[] | undefined])[] = [
  ["^db[[:digit:]]+$", "db12", ["db12"]],
  ["db\\d", "db1", undefined],
  ["db\\d", "dbd", ["dbd"]],
  ["web|web-1", "web-1", ["web-1"]],
  ["(a|ab)(c|bcd)(d*)", "abcd", ["abcd", "a", "bcd", ""]],
  ["(a)|(b)", "b", ["b", undefined, "b"]],
  ["(a*)*", "aaa", ["aaa", "aaa"]],
  ["a*?", "aa", ["aa"]],
  ["a{1,2}{2}", "aaaaa", ["aaaa"]],
  ["a{,2}", "aaa", ["aa"]],
  ["a{2,}", "baaa", ["aaa"]],
  ["[]a]+", "]a", ["]a"]],
  ["[^]a]", "]ab", ["b"]],
  ["[a-]", "-", ["-"]],
  ["[\\d]", "\\", ["\\"]],
  ["[[.-.]]|[[=x=]]", "x", ["x"]],
  ["a)", "a)", ["a)"]],
  ["a^b", "a^b", undefined],
  ["\\<a\\>", "ba a", ["a"]],
  ["\\w+", "a_1-", ["a_1"]],
  ["\\(a\\)", "(a)", ["(a)"]],
  ["a|", "b", [""]],
  ["^a|b$", "cb", ["b"]],
];

test("matches agree with the C library", () => {
  for (const [pattern, text, expected] of CASES) assert.deepEqual(parts(pattern, text), expected, `${pattern} ${text}`);
});

test("patterns that the C library refuses are refused", () => {
  const refused = ["*a", "a|*b", "(*a)", "^*", "$+", "a{", "a{x}", "{1}", "a{2,1}", "(a", "[a", "[z-a]", "[[:foo:]]"];
  for (const pattern of [...refused, "[[.hyphen.]]", "a\\", "(?:a)", "(?=a)", "[[:alpha:]"]) {
    assert.equal(parts(pattern, "a"), "fault", pattern);
  }
});

test("no pattern is slow, whatever its repetition and nesting", () => {
  assert.equal(parts("^(([a-z]+)-?)+$", `${"database-primary".repeat(30)}_`), undefined);
  assert.equal(parts("((((a*)*)*)*)*b", "a".repeat(500)), undefined);
  for (const pattern of [
    "(((a{99}){99}){99}){99}",
    "a".repeat(MAX_STEPS + 1),
    "(".repeat(100_000),
    "a|".repeat(100_000),
  ]) {
    assert.equal(parts(pattern, "a"), "fault");
  }
});

test("a leading exclamation mark negates a resource pattern", () => {
  const read = readResourcePattern("!^db");
  assert.ok("pattern" in read);
  assert.equal(read.inverted, true);
  assert.deepEqual(read.pattern.match("db1"), ["db"]);
});
