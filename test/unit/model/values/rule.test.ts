// Tests the evaluation of rules: comparisons of node attributes, dates, and expressions about resources and operations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { type RuleInput, ruleHolds } from "../../../../runtime/model/values/rule.ts";

type Attributes = Readonly<Record<string, string | undefined>>;

const NOON = Date.UTC(2026, 2, 2, 12) / 1000;

function holds(condition: Element, input: Partial<RuleInput> = {}): boolean {
  const rule = element("rule", {}, [condition]);
  return ruleHolds(rule, { nowEpochSeconds: NOON, zoneMinutes: 0, resolve: (part) => part, ...input });
}

/**
 * Whether the comparison holds on a node whose attribute has the value `actual`. The resource has the parameter
 * needed=8.
 */
function compares(actual: string | undefined, operation: string, value?: string, more: Attributes = {}): boolean {
  const nodeAttributes = new Map(actual === undefined ? [] : [["size", actual]]);
  const resourceParameters = new Map([["needed", "8"]]);
  const expression = element("expression", { attribute: "size", operation, value, ...more });
  return holds(expression, { nodeAttributes, resourceParameters });
}

test("without a type, equality is of text and order is of numbers", () => {
  assert.equal(compares("05", "eq", "5"), false);
  assert.equal(compares("Paris", "eq", "paris"), true);
  assert.equal(compares("9", "lt", "10"), true);
  assert.equal(compares("5.2", "lt", "5.7"), true);
  assert.equal(compares("large", "lt", "small"), true, "text, since there is no number");
});

test("a type decides how values are compared", () => {
  assert.equal(compares("9", "lt", "10", { type: "string" }), false);
  assert.equal(compares("5.2", "eq", "5.7", { type: "integer" }), true);
  assert.equal(compares("9007199254740992", "lt", "9007199254740993", { type: "integer" }), true);
  assert.equal(compares("1.9", "lt", "1.10", { type: "version" }), true);
});

test("a missing attribute differs from every value, and is neither less nor greater", () => {
  const holding = ["eq", "ne", "lt", "lte", "gt", "gte"].filter((operation) => compares(undefined, operation, "1"));
  assert.deepEqual(holding, ["ne"]);
  assert.equal(compares(undefined, "not_defined"), true);
});

test("a value may come from a parameter of the resource", () => {
  assert.equal(compares("16", "gte", "needed", { "value-source": "param" }), true);
  assert.equal(compares("16", "gte", "needed", { "value-source": "meta" }), false);
});

test("a malformed condition does not hold", () => {
  assert.equal(compares("1", "ne"), false);
  assert.equal(compares("1", "defined", "1"), false);
  assert.equal(compares("1", "eq", "1", { type: "colour" }), false);
  assert.equal(holds(element("date_expression", { start: "2020-01-01", end: "never" })), false);
  const pattern = element("date_spec", { hours: "11,12" });
  assert.equal(holds(element("date_expression", { operation: "date_spec" }, [pattern])), false);
});

test("a date reports the first second at which its result is another", () => {
  // Returns whether the condition holds at noon, followed by the seconds until that changes, if it ever does.
  const evaluate = (attributes: Attributes, ...children: Element[]) => {
    const changes: number[] = [];
    const changesAt = (epochSeconds: number) => changes.push(epochSeconds - NOON);
    return [holds(element("date_expression", attributes, children), { changesAt }), ...changes];
  };
  const [now, soon] = ["2026-03-02 12:00:00Z", "2026-03-02 12:00:10Z"];
  assert.deepEqual(evaluate({ operation: "gt", start: now }), [false, 1]);
  assert.deepEqual(evaluate({ operation: "lt", end: now }), [false]);
  assert.deepEqual(evaluate({ operation: "lt", end: soon }), [true, 10]);
  assert.deepEqual(evaluate({ start: soon }), [false, 10]);
  assert.deepEqual(evaluate({ start: now, end: soon }), [true, 11]);
  assert.deepEqual(evaluate({ start: now }, element("duration", { minutes: "1" })), [true, 61]);
});

test("resource and operation expressions match what they name", () => {
  const input = { resourceClass: "ocf", type: "Dummy", operation: { name: "monitor", intervalMs: 10_000 } };
  assert.equal(holds(element("rsc_expression", { class: "ocf" }), input), true);
  assert.equal(holds(element("rsc_expression", { class: "ocf", type: "dummy" }), input), false);
  assert.equal(holds(element("op_expression", { name: "monitor", interval: "10s" }), input), true);
  assert.equal(holds(element("op_expression", { name: "monitor", interval: "0" }), input), false);
  assert.equal(holds(element("op_expression", { name: "monitor" })), false);
});
