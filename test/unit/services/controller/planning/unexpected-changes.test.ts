// Tests which CIB changes call for a new plan. `unexpectedChange(before, after, expected)` returns the path of such a
// change, where `expected` is `before` with the coordinator's own edits.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Element, element } from "../../../../../runtime/kernel/cib/element.ts";
import { unexpectedChange } from "../../../../../runtime/services/controller/planning/unexpected-changes.ts";

function pair(id: string, name: string, value: string): Element {
  return element("nvpair", { id, name, value });
}

function cib(
  properties: readonly Element[],
  states: readonly Element[],
  attributes: Record<string, string> = {},
): Element {
  const options = element("cluster_property_set", { id: "options" }, properties);
  const configuration = element("configuration", {}, [element("crm_config", {}, [options])]);
  return element("cib", { epoch: "1", ...attributes }, [configuration, element("status", {}, states)]);
}

const standard = [pair("o-1", "stonith-enabled", "true")];
const state = (id: string, online: string) => element("node_state", { id, crmd: online });

test("an expected change is no difference, whether or not it has arrived", () => {
  const before = cib(standard, [state("1", "online"), state("2", "online")]);
  const expected = cib(standard, [state("1", "offline"), state("2", "offline")]);
  assert.equal(unexpectedChange(before, expected, expected), undefined);
  const half = cib(standard, [state("1", "offline"), state("2", "online")]);
  assert.equal(unexpectedChange(before, half, expected), undefined);
});

test("bookkeeping in the root does not count, another attribute does", () => {
  const before = cib(standard, []);
  assert.equal(unexpectedChange(before, cib(standard, [], { epoch: "2" }), before), undefined);
  assert.deepEqual(unexpectedChange(before, cib(standard, [], { "have-quorum": "0" }), before), []);
});

test("a difference is reported with its location", () => {
  const before = cib(standard, [state("1", "online"), state("2", "online")]);
  const where = [{ name: "status" }, { name: "node_state", id: "2" }];
  assert.deepEqual(unexpectedChange(before, cib(standard, [state("1", "online"), state("2", "lost")]), before), where);
  // Also where children were added, removed or reordered.
  assert.deepEqual(unexpectedChange(before, cib(standard, [state("2", "lost"), state("1", "online")]), before), where);
  assert.deepEqual(unexpectedChange(before, cib(standard, [state("1", "online")]), before), where);
  const third = cib(standard, [state("1", "online"), state("2", "online"), state("3", "online")]);
  assert.deepEqual(unexpectedChange(before, third, before), [{ name: "status" }, { name: "node_state", id: "3" }]);
  assert.equal(unexpectedChange(before, third, third), undefined);
});

test("the record of an agent's parameters is a reason for a plan", () => {
  const recorded = cib([...standard, pair("o-2", "systole-parameters-lamp", "{}")], []);
  const where = [
    { name: "configuration" },
    { name: "crm_config" },
    { name: "cluster_property_set", id: "options" },
    { name: "nvpair", id: "o-2" },
  ];
  assert.deepEqual(unexpectedChange(recorded, cib(standard, []), recorded), where);
});

test("the key of a guest is a reason for a plan, and another secret is not", () => {
  const isReason = (secret: string) => {
    const before = cib(standard, []);
    return (
      unexpectedChange(before, cib([...standard, pair("o-2", `systole-secret-${secret}`, "{}")], []), before) !==
      undefined
    );
  };
  assert.deepEqual([isReason(".remote.g1"), isReason("db")], [true, false]);
});

test("Systole's own cluster properties are no reason for a plan, others are", () => {
  const note = (value: string) => [...standard, pair("o-2", "systole-note", value)];
  const before = cib(note("a"), []);
  const option = [
    { name: "configuration" },
    { name: "crm_config" },
    { name: "cluster_property_set", id: "options" },
    { name: "nvpair", id: "o-1" },
  ];
  for (const after of [
    cib(note("b"), []),
    cib(standard, []),
    cib([...note("a"), pair("o-3", "systole-more", "1")], []),
  ]) {
    assert.equal(unexpectedChange(before, after, before), undefined);
  }
  const disabled = [pair("o-1", "stonith-enabled", "false"), pair("o-2", "systole-note", "a")];
  assert.deepEqual(unexpectedChange(before, cib(disabled, []), before), option);
  assert.deepEqual(unexpectedChange(before, cib(disabled.slice(0, 1), []), before), option);
  const renamed = [pair("o-1", "systole-note", "true"), pair("o-2", "systole-note", "a")];
  assert.deepEqual(unexpectedChange(before, cib(renamed, []), before), option);
});
