// docs/reference/options.md matches the program, and its defaults are the effective ones. `npm run golden -- --rewrite`
// regenerates it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../runtime/formats/xml.ts";
import { propertiesOf } from "../../runtime/model/cib/properties.ts";
import {
  OPERATION_META_DESCRIPTIONS,
  PROPERTY_DESCRIPTIONS,
  RESOURCE_META_DESCRIPTIONS,
} from "../../runtime/model/validate/option-descriptions.ts";
import { CLUSTER_PROPERTIES, OPERATION_META, RESOURCE_META } from "../../runtime/model/validate/options.ts";
import { optionsPage } from "./options-page.ts";
import { assertPage } from "./pages.ts";

test("the page has every option", () => {
  assertPage("docs/reference/options.md", optionsPage());
});

/** The effective settings when one property is set. */
function read(name: string, value: string): unknown {
  const pair = `<nvpair id="p" name="${name}" value="${value}"/>`;
  const cib = parseXml(
    `<cib><configuration><crm_config><cluster_property_set id="o">${pair}</cluster_property_set></crm_config></configuration></cib>`,
  );
  const { values, ...typed } = propertiesOf(cib, { nowEpochSeconds: 0, zoneMinutes: 0 });
  return typed;
}

test("setting a documented default changes nothing, and another value does", () => {
  const nothing = read("unknown", "x");
  for (const [name, { without }] of Object.entries(PROPERTY_DESCRIPTIONS)) {
    if (without !== undefined) assert.deepEqual(read(name, without), nothing, name);
  }
  for (const [name, value] of [
    ["batch-limit", "7"],
    ["shutdown-escalation", "7s"],
    ["stonith-enabled", "false"],
    ["fencing-enabled", "false"],
  ] as const) {
    assert.notDeepEqual(read(name, value), nothing, name);
  }
});

test("defaults are valid values, and aliases lead to a documented option", () => {
  const all = [
    [PROPERTY_DESCRIPTIONS, CLUSTER_PROPERTIES],
    [RESOURCE_META_DESCRIPTIONS, RESOURCE_META],
    [OPERATION_META_DESCRIPTIONS, OPERATION_META],
  ] as const;
  for (const [words, kinds] of all) {
    const texts = new Map(Object.entries(words).map(([name, { text }]) => [name, text]));
    for (const [name, { without, same }] of Object.entries(words)) {
      if (without !== undefined) assert.ok(kinds[name]?.accepts(without), `${name}=${without}`);
      if (same !== undefined) assert.ok(texts.get(same), `${name} is ${same}`);
    }
  }
});
