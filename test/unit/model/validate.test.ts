// Tests the validation of a CIB: its size limits, the comparison with the previous configuration, and dates in rules.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { CIB_LIMITS } from "../../../runtime/kernel/limits.ts";
import { Diagnostics, MAX_PROBLEMS, MAX_WARNINGS } from "../../../runtime/model/validate/diagnostic.ts";
import { problemText, validateCib, validateConfiguration } from "../../../runtime/model/validate.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../../reference-cases.ts";

const POWER = '<primitive id="power" class="stonith" type="systole:dummy"/>';

function configuration(inner: string): Element {
  return parseXml(`<configuration><crm_config/><nodes/>${inner}</configuration>`);
}

function cibWith(resources: readonly Element[], constraints: readonly Element[] = []): Element {
  const sections = [element("crm_config"), element("nodes"), element("resources", {}, resources)];
  return element("cib", {}, [element("configuration", {}, [...sections, element("constraints", {}, constraints)])]);
}

function dummy(id: string): Element {
  return element("primitive", { id, class: "stonith", type: "systole:dummy" });
}

const codes = (problems: readonly { readonly code: string }[]): string[] => problems.map((problem) => problem.code);

test("a document of an unknown schema is refused", () => {
  const named = (name: string) => ({ ...cibWith([dummy("a")]), attributes: { "validate-with": name } });
  assert.deepEqual(codes(validateCib(named("pacemaker-9.9"))), ["unknown-schema"]);
  for (const name of ["pacemaker-0.7", "pacemaker-1.2", "pacemaker-3.10", "pacemaker-4.1", "none"]) {
    assert.deepEqual(codes(validateCib(named(name))), [], name);
  }
});

describe("sizes", () => {
  test("more resources than the limit are refused with one message", () => {
    const resources = Array.from({ length: CIB_LIMITS.resources + 1 }, (_, i) => dummy(`r${i}`));
    const [problem, ...rest] = validateCib(cibWith(resources));
    assert.equal(problem?.code, "too-large");
    assert.match(problem?.text ?? "", /20001 resources/);
    assert.deepEqual(rest, []);
  });

  test("deeply nested elements are refused before the stack overflows", () => {
    let rule = element("rule", { id: "r" });
    for (let i = 0; i < 50_000; i += 1) rule = element("rule", { id: `r${i}` }, [rule]);
    const location = element("rsc_location", { id: "l", rsc: "a" }, [rule]);
    assert.deepEqual(codes(validateCib(cibWith([dummy("a")], [location]))), ["too-large"]);
  });

  test("too many elements, attributes and characters are refused", () => {
    const refs = Array.from({ length: CIB_LIMITS.elements }, () => element("resource_ref", { id: "a" }));
    const set = element("rsc_colocation", { id: "k" }, [element("resource_set", { id: "s" }, refs)]);
    assert.deepEqual(codes(validateCib(cibWith([dummy("a")], [set]))), ["too-large"]);
    const many = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`a${i}`, "x"]));
    assert.equal(validateCib(cibWith([element("primitive", { id: "a", ...many })]))[0]?.code, "too-large");
    const long = element("primitive", { ...dummy("a").attributes, description: "x".repeat(300_000) });
    assert.equal(validateCib(cibWith([long]))[0]?.code, "too-long");
  });

  test("the list of problems is truncated, and says how many are omitted", () => {
    const resources = Array.from({ length: MAX_PROBLEMS * 3 }, (_, i) => element("primitive", { id: `r${i}` }));
    const problems = validateCib(cibWith(resources));
    assert.equal(problems.filter(({ severity }) => severity === "error").length, MAX_PROBLEMS + 1);
    assert.equal(problems.at(-1)?.code, "too-many-problems");
  });

  test("warnings neither add up to an error nor hide one", () => {
    const place = { parent: undefined, name: "cib", id: undefined };
    const problems = new Diagnostics();
    const errors = (): string[] =>
      problems.list().flatMap(({ severity, code }) => (severity === "error" ? [code] : []));
    for (let count = 0; count < MAX_WARNINGS + 5; count += 1) problems.add("warning", "unknown-option", place, "");
    assert.deepEqual(errors(), []);
    assert.equal(problems.list().length, MAX_WARNINGS + 1);
    problems.add("error", "duplicate-id", place, "");
    assert.deepEqual(errors(), ["duplicate-id"]);
  });

  test("no suggestions are computed for omitted problems", () => {
    const count = CIB_LIMITS.resources;
    const colocations = Array.from({ length: count }, (_, i) =>
      element("rsc_colocation", { id: `k${i}`, rsc: `r${i}`, "with-rsc": `missing${i}`, score: "1" }),
    );
    const resources = Array.from({ length: count }, (_, i) => dummy(`r${i}`));
    const errors = validateCib(cibWith(resources, colocations)).filter(({ severity }) => severity === "error");
    assert.equal(errors.length, MAX_PROBLEMS + 1);
  });
});

describe("compared with the previous configuration", () => {
  const faulty = `<resources>${POWER}</resources><constraints><rsc_order id="o" first="power" then="gone"/></constraints>`;

  test("an existing fault is reported, and does not refuse the change", () => {
    const before = configuration(faulty);
    const after = configuration(faulty.replace("/></resources>", ' description="new"/></resources>'));
    const problems = validateConfiguration(after, before);
    assert.deepEqual(
      problems.map(({ severity, code }) => [severity, code]),
      [["warning", "dangling-reference"]],
    );
    assert.match(problems[0]?.text ?? "", /This problem existed before/);
  });

  test("a new fault refuses the change", () => {
    const before = configuration(`<resources>${POWER}</resources><constraints/>`);
    assert.deepEqual(codes(validateConfiguration(configuration(faulty), before)), ["dangling-reference"]);
  });

  test("a document that is not a configuration is refused", () => {
    assert.equal(validateConfiguration(element("cib"))[0]?.code, "unknown-element");
    assert.equal(validateCib(element("html"))[0]?.code, "not-a-cib");
  });
});

test("names of Object.prototype members are ordinary names", () => {
  const cib = cibWith([
    element("primitive", { id: "constructor", class: "stonith", type: "x", toString: "y", hasOwnProperty: "z" }),
    element("valueOf", {}),
  ]);
  const found = codes(validateCib(cib));
  assert.deepEqual(found, ["unknown-attribute", "unknown-attribute", "unknown-element"]);
});

for (const directory of ["cts", "mut"]) {
  const path = join(REFERENCE_CASES, directory);
  test(`no CIB of the reference cases is refused without cause (${directory})`, { skip: skipReferenceCases }, () => {
    const refused: string[] = [];
    for (const file of readdirSync(path).filter((name) => name.endsWith(".xml"))) {
      const problems = validateCib(parseXml(readFileSync(join(path, file), "utf8")));
      // Some have monitors with the same interval: Pacemaker accepts them, and then runs neither.
      const error = problems.find(({ severity, code }) => severity === "error" && code !== "duplicate-operation");
      if (error !== undefined) refused.push(`${file}: ${error.code} ${problemText(error)}`);
    }
    // Two of the mutated cases really have a value that no schema allows.
    const invalid = refused.filter((line) => !/kind="foo"|timeout="bad"/.test(line));
    assert.deepEqual(invalid, []);
    assert.ok(refused.length <= 2);
  });
}

describe("dates in rules", () => {
  const dated = (attributes: string, inner = ""): string =>
    `<rsc_location id="l" rsc="power"><rule id="r" score="1"><date_expression id="e" ${attributes}>${inner}</date_expression></rule></rsc_location>`;
  const messages = (attributes: string, inner = ""): string[] =>
    validateConfiguration(
      configuration(`<resources>${POWER}</resources><constraints>${dated(attributes, inner)}</constraints>`),
    ).map(({ severity, text }) => `${severity}: ${text}`);

  test("an unparsable date is an error that names the value", () => {
    const hours = messages('operation="date_spec"', '<date_spec id="s" hours="9-17,20"/>');
    assert.match(hours.join(), /^error: hours="9-17,20" is not a number or a range/);
    const weekday = messages('operation="date_spec"', '<date_spec id="s" weekdays="Sat"/>');
    assert.match(weekday.join(), /^error: weekdays="Sat" is not a day .* 1 is Monday/);
    assert.match(
      messages('operation="gt" start="2026-02-30"').join(),
      /^error: start="2026-02-30" is not a valid date/,
    );
    assert.match(
      messages('operation="in_range" start="2026-02-03"', '<duration id="d" hours="two"/>').join(),
      /^error: hours="two"/,
    );
  });

  test("a range across midnight never holds, which is reported", () => {
    const night = messages('operation="date_spec"', '<date_spec id="s" hours="22-6"/>');
    assert.match(night.join(), /^warning: hours="22-6" ends before it begins/);
  });

  test("valid dates are accepted", () => {
    for (const hours of ["9", "9-17", "9-", "-17"]) {
      assert.deepEqual(messages('operation="date_spec"', `<date_spec id="s" hours="${hours}" weekdays="1-5"/>`), []);
    }
    for (const start of [
      "2026-11-22",
      "20261122",
      "2026-W47-7",
      "2026-326",
      "2026-11-22 08:00:00Z",
      "2026-11-22T08:00+02:00",
    ]) {
      assert.deepEqual(messages(`operation="gt" start="${start}"`), [], start);
    }
  });
});
