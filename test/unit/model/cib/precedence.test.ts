// Tables of which value wins: among attribute sets, among a resource and what surrounds it, and against a template.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { childNamed } from "../../../../runtime/kernel/cib/element.ts";
import {
  assignmentFor,
  assignmentsOf,
  effectiveValues,
  makeResolver,
} from "../../../../runtime/model/cib/attribute-sets.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { idOf } from "../../../../runtime/model/cib/elements.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import { type ConfiguredResource, readPrimitives } from "../../../../runtime/model/cib/resources.ts";

const pair = (value: string) => `<nvpair id="${value}" name="a" value="${value}"/>`;
const set = (content: string, attributes = "") => `<meta_attributes ${attributes}>${content}</meta_attributes>`;
const properties = (content: string, attributes: string) =>
  `<cluster_property_set ${attributes}>${content}</cluster_property_set>`;

const [X, Y, RESET] = [pair("x"), pair("y"), pair("#default")];
/** At the time 0 of these tests, the first rule holds and the second does not. */
const TRUE_RULE = '<rule><date_expression operation="lt" end="1970-01-03"/></rule>';
const FALSE_RULE = '<rule><date_expression operation="gt" start="1970-01-02"/></rule>';
const BOOTSTRAP = 'id="cib-bootstrap-options"';
const SHARED = set(`${pair("shared")}<nvpair id="other" name="b" value="other"/>`, 'id="common" score="5"');

/** Reads the sets of all owners, of which the first is the strongest. */
function read(owners: readonly string[], kind = "meta_attributes") {
  const root = parseXml(`<cib>${SHARED}${owners.map((sets) => `<owner>${sets}</owner>`).join("")}</cib>`);
  const changes: number[] = [];
  const input = {
    nowEpochSeconds: 0,
    zoneMinutes: 0,
    resolve: makeResolver(root),
    changesAt: (second: number) => changes.push(second),
  };

  const assignments = assignmentsOf([...root.children.slice(1), undefined], kind, input);
  return { assignments, values: effectiveValues(assignments), changes };
}

/** Each row gives the value of the attribute "a" that wins. X and Y set it to "x" and "y", and RESET to "#default". */
const SETS: readonly (readonly [description: string, owners: string[], value: string, kind?: string])[] = [
  ["no set", [""], "unset"],
  ["a set of another kind", [set(X)], "unset", "utilization"],
  ["a name twice in a set", [set(X + Y)], "x"],
  ["equal scores", [set(X) + set(Y)], "y"],
  ["a higher score", [set(X, 'score="10"') + set(Y, 'score="9"')], "x"],
  ["an infinite score", [set(X, 'score="INFINITY"') + set(Y, 'score="9"')], "x"],
  ["no score and a negative one", [set(X) + set(Y, 'score="-1"')], "x"],
  ["an invalid score after 0", [set(X, 'score="0"') + set(Y, 'score="high"')], "y"],
  ["an invalid score before 0", [set(X, 'score="high"') + set(Y, 'score="0"')], "y"],
  [
    "the bootstrap properties",
    [properties(X, BOOTSTRAP) + properties(Y, 'score="INFINITY"')],
    "x",
    "cluster_property_set",
  ],
  ["the bootstrap id on another kind", [set(X, BOOTSTRAP) + set(Y)], "y"],
  ["a true rule", [set(X) + set(TRUE_RULE + Y)], "y"],
  ["a false rule", [set(X) + set(FALSE_RULE + Y)], "x"],
  ["a true rule before a false one", [set(TRUE_RULE + FALSE_RULE + X)], "x"],
  ["a false rule before a true one", [set(FALSE_RULE + TRUE_RULE + X)], "unset"],
  ["pairs beside and within <attributes>", [set(`${X}<attributes>${Y}</attributes>`)], "y"],
  ["an empty value", [set(pair("") + X)], ""],
  ["incomplete pairs", [set(`<nvpair name="a"/><nvpair value="y"/>${X}`)], "x"],
  ["an element that is no pair", [set('<param name="a" value="x"/>')], "unset"],
  ["a reference to a set with a score", [set("", 'id-ref="common"') + set(X)], "shared"],
  ["a reference to a pair", [set('<nvpair id-ref="shared"/>')], "shared"],
  ["a reference that renames a pair", [set('<nvpair id-ref="other" name="a"/>')], "other"],
  ["dangling references", [set(`<nvpair id-ref="gone"/>${X}`) + set(Y, 'id-ref="gone"')], "x"],
  ["#default alone, in upper case", [set(pair("#DEFAULT"))], "unset"],
  ["#default after a value in its set", [set(X + RESET)], "unset"],
  ["#default in the stronger set", [set(X) + set(RESET)], "x"],
  ["#default in the weaker set", [set(RESET) + set(X)], "unset"],
  ["#default between two sets", [set(X) + set(RESET) + set(Y)], "x"],
  ["#default under a false rule", [set(FALSE_RULE + RESET) + set(X)], "x"],
  ["a later owner with a higher score", [set(X), set(Y, 'score="9"')], "x"],
  ["a later owner with #default", [set(X), set(RESET)], "unset"],
  ["a later owner with #default and a value", [set(X), set(RESET + Y)], "y"],
];

for (const [description, owners, value, kind] of SETS) {
  test(`attribute sets: ${description}`, () => {
    const { assignments, values } = read(owners, kind);
    assert.equal(values.get("a") ?? "unset", value);
    assert.equal(assignmentFor(assignments, "a")?.source.attributes["id"], values.get("a"));
  });
}

test("names are listed in the order of precedence of their values", () => {
  assert.deepEqual([...read([set(X) + set('<nvpair name="b" value="1"/>')]).values.keys()], ["b", "a"]);
  assert.deepEqual([...read([SHARED + set(RESET + X)]).values.keys()], ["b", "a"]);
});

test("the date rule of an overridden set still announces its change", () => {
  // The rule begins to hold one second after the first day.
  assert.deepEqual(read([set(FALSE_RULE + X) + set(Y)]).changes, [86_401]);
});

function primitiveIn(resources: string, defaults = ""): ConfiguredResource {
  const cib = parseXml(`<cib validate-with="pacemaker-4.0"><configuration>
    <resources>${resources}</resources><rsc_defaults>${defaults}</rsc_defaults></configuration></cib>`);
  return readPrimitives(configurationAt(cib, momentAt(0)))[0] ?? assert.fail("no primitive");
}

/** The content of each level's set, and the XML attributes of the primitive and its group. */
type Levels = Partial<Record<"primitive" | "group" | "clone" | "defaults" | "onPrimitive" | "onGroup", string>>;

const forType = (type: string) => `<rule><rsc_expression type="${type}"/></rule>`;

const META: readonly (readonly [description: string, levels: Levels, value: string])[] = [
  ["an XML attribute and a set", { onPrimitive: 'a="x"', primitive: Y }, "x"],
  ["primitive and group", { primitive: X, group: Y }, "x"],
  ["group and clone", { group: X, clone: Y }, "x"],
  ["clone and defaults", { clone: X, defaults: Y }, "x"],
  ["the defaults alone", { defaults: X }, "x"],
  ["the group's XML attribute alone", { onGroup: 'a="x"' }, "x"],
  ["the group's XML attribute and its set", { onGroup: 'a="x"', group: Y }, "y"],
  ["the group's XML attribute and the defaults", { onGroup: 'a="x"', defaults: Y }, "y"],
  ["a clone's rule for this agent", { clone: forType("web") + X, defaults: Y }, "x"],
  ["defaults for this agent", { defaults: forType("web") + X }, "x"],
  ["defaults for another agent", { defaults: forType("db") + X }, "unset"],
  ["#default as an XML attribute", { onPrimitive: 'a="#default"' }, "unset"],
  ["#default in the primitive, and its XML attribute", { onPrimitive: 'a="x"', primitive: RESET }, "unset"],
  ["#default in the primitive, and the group", { primitive: RESET, group: X }, "x"],
  ["#default in the group, and the primitive", { primitive: X, group: RESET }, "x"],
  ["#default in the group, and the clone", { group: X + RESET, clone: Y }, "y"],
  ["#default in the clone, and the group", { group: X, clone: RESET }, "x"],
  ["#default in the defaults", { primitive: X, group: Y, defaults: RESET }, "unset"],
  ["#default and a value in the defaults", { primitive: X, defaults: RESET + Y }, "y"],
  ["#default in the defaults for this agent", { primitive: X, group: Y, defaults: forType("web") + RESET }, "y"],
];

for (const [description, levels, value] of META) {
  test(`meta attributes: ${description}`, () => {
    const { primitive = "", group = "", clone = "", defaults = "", onPrimitive = "", onGroup = "" } = levels;
    const resources = `<clone id="sites">${set(clone)}<group id="site" ${onGroup}>${set(group)}
      <primitive id="web" class="lsb" type="web" ${onPrimitive}>${set(primitive)}</primitive></group></clone>`;
    assert.equal(primitiveIn(resources, set(defaults)).meta.get("a") ?? "unset", value);
  });
}

function templated(template: string, primitive: string): ConfiguredResource {
  return primitiveIn(`<template id="base" class="lsb" type="web">${template}</template>
    <primitive id="web" template="base" type="db" description="shop">${primitive}</primitive>`);
}

test("a primitive has the XML attributes of its template, except for the id", () => {
  const { config, meta } = templated("", "");
  const expected = { id: "web", class: "lsb", type: "web" };
  assert.equal(config.name, "primitive");
  assert.deepEqual({ ...config.attributes }, expected);
  assert.deepEqual(Object.fromEntries(meta), expected);
});

const operations = (id: string) => `<operations id="${id}-ops"/>`;
const [BASE_SET, WEB_SET] = [set("", 'id="base-set"'), set("", 'id="web-set"')];

const CONTENTS: readonly (readonly [withOperations: string, template: string, primitive: string, ids: string])[] = [
  ["neither", BASE_SET, WEB_SET, "base-set web-set"],
  ["the template", operations("base") + BASE_SET, WEB_SET, "base-ops base-set web-set"],
  ["the primitive", BASE_SET, operations("web") + WEB_SET, "base-set web-ops web-set"],
  ["both", operations("base") + BASE_SET, operations("web") + WEB_SET, "base-set web-set web-ops"],
];

for (const [withOperations, template, primitive, ids] of CONTENTS) {
  test(`the content of a primitive and its template, with operations in ${withOperations}`, () => {
    assert.equal(templated(template, primitive).config.children.map(idOf).join(" "), ids);
  });
}

/** An operation is NAME/INTERVAL or NAME/INTERVAL/ROLE. */
const OPERATIONS: readonly (readonly [template: string, primitive: string, effective: string])[] = [
  ["stop/0 start/0", "monitor/9", "monitor/9 stop/0 start/0"],
  ["monitor/1 start/0 monitor/2", "monitor/9 monitor/8", "monitor/9 monitor/8 start/0"],
  ["Monitor/1", "monitor/9", "monitor/9 Monitor/1"],
  ["monitor/1/Started monitor/2/Unpromoted monitor/3/Slave", "monitor/9", "monitor/9"],
  ["monitor/1 monitor/2/STARTED monitor/3/slave", "monitor/9/unpromoted", "monitor/9/unpromoted"],
  ["monitor/1/Promoted monitor/2/Stopped", "monitor/9", "monitor/9 monitor/1/Promoted monitor/2/Stopped"],
  ["monitor/1 monitor/2/Promoted", "monitor/9/Promoted", "monitor/9/Promoted monitor/1"],
  ["monitor/1/Stopped", "monitor/9/Stopped", "monitor/9/Stopped"],
  ["monitor/1/Master", "monitor/9/Promoted", "monitor/9/Promoted monitor/1/Master"],
  ["monitor/1/promoted", "monitor/9/Promoted", "monitor/9/Promoted monitor/1/promoted"],
];

function operationsXml(list: string): string {
  const entries = list.split(" ").map((id) => {
    const [name, interval, role] = id.split("/");
    return `<op id="${id}" name="${name}" interval="${interval}" ${role === undefined ? "" : `role="${role}"`}/>`;
  });
  return `<operations>${entries.join("")}</operations>`;
}

for (const [template, primitive, effective] of OPERATIONS) {
  test(`operations: ${primitive} over a template with ${template}`, () => {
    const { config } = templated(operationsXml(template), operationsXml(primitive));
    assert.equal(childNamed(config, "operations")?.children.map(idOf).join(" "), effective);
  });
}
