// Tests the mutations and the scoring of `npm run soak -- kits`, which plants bugs in the bundled plugins and counts
// how many of them the conformance tests catch.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Label } from "../soak/kits/labels.ts";
import { mutatedSource, mutationsOf } from "../soak/kits/mutations.ts";
import { confirmedOutcome, type Outcome, outcomeOf } from "../soak/kits/outcome.ts";
import { meetsAim, type Result } from "../soak/kits/report.ts";

const PASSED: Outcome = { is: "passed" };
const caught = (...rules: string[]): Outcome => ({ is: "caught", rules, detail: "" });

function mutatedBodies(body: string): string[] {
  const head = "/* größer */ async function stop() { ";
  return mutationsOf("a.ts", `${head}${body} }`).map((mutation) => mutatedSource(mutation).slice(head.length, -2));
}

test("statements are dropped, conditions negated, and errors swallowed", () => {
  assert.deepEqual(mutatedBodies("if (a || b) await c();"), [
    "if (!(a || b)) await c();",
    "if (a || b) {}",
    "if (a || b) await (async () => await c())().catch(() => undefined);",
  ]);
  assert.equal(mutatedBodies("try {} catch { log(); throw a; }")[0], "try {} catch {}");
});

test("a mutation that any call would reveal is not made", () => {
  assert.deepEqual(mutatedBodies("const { a } = await b(); return (await a()).text;"), []);
});

test("keys are unique, and outlast formatting and edits of other functions", () => {
  const keysOf = (source: string) => mutationsOf("a.ts", source).map(({ key }) => key);
  const keys = keysOf("function stop() { kill(a, b); kill(a, b); }");

  assert.equal(new Set(keys).size, 2);
  assert.deepEqual(
    keysOf("function start() { kill(a, b); } function stop() { kill(a,\nb); kill(a, b); }").slice(1),
    keys,
  );
});

test("only a violated rule of a loaded plugin is a catch", () => {
  const outcomeWith = (...verdicts: object[]) => outcomeOf(JSON.stringify({ reports: [{ verdicts }] })).is;
  const broken = (rule: string) => ({ rule, is: "broken", finding: { rule, law: "", why: "", seen: "" } });
  const unchecked = { rule: "migrates", is: "unchecked", because: "" };

  assert.equal(outcomeWith(broken("start-works")), "caught");
  assert.equal(outcomeWith({ rule: "start-works", is: "kept" }, unchecked), "passed");
  assert.equal(outcomeWith(unchecked), "inconclusive");
  assert.equal(outcomeWith(broken("is-well-defined")), "inconclusive");
  for (const text of ["", "Killed", '{"error":{"code":"plugin-syntax"}}'])
    assert.equal(outcomeOf(text).is, "inconclusive");
});

test("a catch in real time must repeat", async () => {
  // The final outcome of a mutant whose successive runs have these outcomes.
  const after = (...outcomes: Outcome[]) => confirmedOutcome(async () => outcomes.shift() ?? assert.fail());

  assert.deepEqual(await after(PASSED), PASSED);
  assert.deepEqual(await after(caught("a"), PASSED), PASSED);
  assert.deepEqual(await after(caught("a", "b"), caught("b", "c")), caught("b"));
  assert.equal((await after(caught("a"), caught("b"))).is, "inconclusive");
});

test("the aim counts inconclusive mutants as survivors, and needs every label and baseline", () => {
  const [mutation = assert.fail()] = mutationsOf("a.ts", "stop();");
  const mutant = { id: "a-0", subject: { name: "a", file: "a.ts" }, mutation };
  const result = (harm: Label["harm"], outcomes: Result["outcomes"]) => ({
    mutant,
    label: { harm, reason: "" },
    outcomes,
  });
  const catches = Array.from({ length: 9 }, () => result("double-run", { quick: PASSED, real: caught("a") }));
  const crash = result("false-off", { quick: { is: "inconclusive", detail: "" } });

  assert.equal(meetsAim([...catches, crash, result("none", { quick: PASSED })]), true);
  assert.equal(meetsAim([...catches, crash, crash]), false);
  assert.equal(meetsAim([...catches, result("none", undefined)]), false);
  assert.equal(meetsAim([...catches, { ...crash, label: undefined }]), false);
});
