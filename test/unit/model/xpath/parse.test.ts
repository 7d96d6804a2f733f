// Fuzzes the XPath parser of ACLs, and compares what it selects with a complete implementation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSelector } from "../../../../runtime/model/xpath/parse.ts";
import { selectBySteps } from "../../../../runtime/model/xpath/select.ts";
import { selectByXpath } from "../../../../runtime/pacemaker-tools/cib/xpath.ts";
import { Random } from "../../../../runtime/sim/random.ts";
import { runs } from "../../../runs.ts";
import { sampleCib } from "../acl/sample.ts";

const NAMES = ["*", "*", "cib", "configuration", "resources", "primitive", "group", "nvpair"];
const ATTRIBUTES = ["@id", "@id", "@name", "@value", "@constructor"];
const LITERALS = ["''", "'web'", '"db"', "'-'", "'site'", "'target-role'"];
const DAMAGE = ["", "", " ", "/", "[", "]", "(", ")", "'", "@", "|", "1", "..", "not", " or ", "\u0000", "é"];

function operand(random: Random): string {
  if (random.chance(0.8)) return random.pick(ATTRIBUTES);
  return `substring-${random.pick(["before", "after"])}(${operand(random)},${random.pick(LITERALS)})`;
}

function condition(random: Random): string {
  return random.pick([
    () => random.pick(ATTRIBUTES),
    () => `${operand(random)}${random.pick(["=", " != "])}${random.pick(LITERALS)}`,
    () => `${random.pick(["starts-with", "contains"])}(${operand(random)}, ${random.pick(LITERALS)})`,
    () => `${operand(random)}=/cib/configuration/constraints/*/@rsc`,
    () => `${random.pick(["not", ""])}(${condition(random)})`,
    () => `${condition(random)} ${random.pick(["and", "or"])} ${condition(random)}`,
  ])();
}

function selector(random: Random): string {
  const step = (): string =>
    `${random.pick(["/", "//", "//"])}${random.pick(NAMES)}${random.chance(0.6) ? `[${condition(random)}]` : ""}`;
  const path = step() + (random.chance(0.4) ? step() : "") + (random.chance(0.1) ? "/@id" : "");
  return random.chance(0.15) ? `${path} | ${selector(random)}` : path;
}

test("an XPath is refused, or selects what the standard says", () => {
  const [cib, random, total] = [sampleCib(), new Random("xpath"), runs(1_000)];
  const counts = { refused: 0, matching: 0 };
  for (let run = 0; run < total; run += 1) {
    const valid = selector(random);
    assert.ok(parseSelector(valid), valid);

    const at = random.integer(0, valid.length);
    const text = random.chance(0.5)
      ? valid
      : valid.slice(0, at) + random.pick(DAMAGE) + valid.slice(at + random.integer(0, 2));
    const ours = parseSelector(text)?.flatMap((steps) => selectBySteps(cib, steps));
    if (ours === undefined) counts.refused += 1;
    else assert.deepEqual(new Set(ours.map(String)), new Set(selectByXpath(cib, text).map(String)), text);
    if (ours?.length) counts.matching += 1;
  }
  assert.ok(Math.min(counts.refused, counts.matching) > total / 10, JSON.stringify(counts));
});

test("deep nesting is refused, and does not exhaust the stack", () => {
  for (const opening of ["(", "not(", "substring-before("])
    assert.equal(parseSelector(`//*[${opening.repeat(100_000)}@id]`), undefined);
});
