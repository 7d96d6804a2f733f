// Tests what a primitive inherits from its template, its group and the defaults.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { childNamed } from "../../../../runtime/kernel/cib/element.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import { type ConfiguredResource, primitivesOf, readResource } from "../../../../runtime/model/cib/resources.ts";

/** The first primitive of the last resource. */
function primitiveIn(resources: string, defaults = ""): ConfiguredResource {
  const cib = parseXml(`<cib validate-with="pacemaker-4.0"><configuration>
    <resources>${resources}</resources><rsc_defaults>${defaults}</rsc_defaults></configuration></cib>`);
  const configuration = configurationAt(cib, momentAt(0));
  const top = childNamed(configuration.element, "resources")?.children.at(-1);
  const [primitive] = top === undefined ? [] : primitivesOf(readResource(configuration, top));
  assert.ok(primitive !== undefined);
  return primitive;
}

function meta(values: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(values).map(([name, value]) => `<nvpair name="${name}" value="${value}"/>`);
  return `<meta_attributes>${pairs.join("")}</meta_attributes>`;
}

test("a meta attribute comes from the primitive, its template, its group or the defaults, in that order", () => {
  const primitive = primitiveIn(
    `<template id="base" class="lsb" type="web">${meta({ a: "template", b: "template" })}</template>
    <group id="site">${meta({ a: "group", b: "group", c: "group" })}
      <primitive id="web" template="base">${meta({ a: "primitive" })}</primitive></group>`,
    meta({ c: "defaults", d: "defaults" }),
  );
  const values = ["a", "b", "c", "d"].map((name) => primitive.meta.get(name));
  assert.deepEqual(values, ["primitive", "template", "group", "defaults"]);
});

test("#default unsets the value of a set with a higher precedence", () => {
  const primitive = primitiveIn(`<primitive id="web">${meta({ a: "#default" })}${meta({ a: "1" })}</primitive>`);
  assert.equal(primitive.meta.has("a"), false);
});

test("an operation replaces those of the template with its name and role, whatever their intervals", () => {
  const { config } = primitiveIn(`
    <template id="base" class="ocf" provider="systole" type="db"><operations>
      <op id="replica" name="monitor" interval="10s" role="Unpromoted"/>
      <op id="primary" name="monitor" interval="11s" role="Promoted"/></operations></template>
    <primitive id="db" template="base"><operations><op id="slow" name="monitor" interval="60s"/></operations></primitive>`);
  const ids = childNamed(config, "operations")?.children.map(({ attributes }) => attributes["id"]);
  assert.deepEqual(ids, ["slow", "primary"]);
});
