// The words for what a change removes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { diffElements } from "../../../runtime/kernel/cib/diff.ts";
import { diffLine } from "../../../runtime/model/diff-lines.ts";

const set = (kind: string, id: string, name: string) =>
  `<${kind} id="${id}"><nvpair id="${id}-1" name="${name}" value="hunter2"/></${kind}>`;
const primitive = (id: string, inner = "") => `<primitive id="${id}" class="lsb" type="${id}">${inner}</primitive>`;
const group = (id: string, ...members: string[]) =>
  `<group id="${id}">${members.map((one) => primitive(one)).join("")}</group>`;

// Each row: the section, its content before and after the change, and the text about what is removed.
for (const [section, before, after, expected] of [
  [
    "rsc_defaults",
    set("meta_attributes", "m", "resource-stickiness"),
    "",
    "removes the resource default resource-stickiness",
  ],
  [
    "crm_config",
    set("cluster_property_set", "p", "stonith-enabled"),
    "",
    "removes the cluster property stonith-enabled",
  ],
  [
    "crm_config",
    set("cluster_property_set", "p", "stonith-enabled"),
    set("cluster_property_set", "q", "stonith-enabled"),
    undefined,
  ],
  [
    "resources",
    primitive("a", set("instance_attributes", "i", "password")),
    primitive("a"),
    "removes the parameter password",
  ],
  ["resources", group("g", "a", "b"), primitive("a"), "removes the group g, the resource b"],
  ["resources", primitive("a"), group("g", "a"), undefined],
  ["resources", group("g", "a"), group("h", "a"), "is renamed to h"],
  [
    "fencing-topology",
    '<fencing-level id="l" target="n1" index="2" devices="d"/>',
    "",
    "removes the fencing level 2 of n1",
  ],
] as const) {
  test(`${section}: ${expected ?? "what only moves is not lost"}`, () => {
    const parsed = (inner: string) => parseXml(`<configuration><${section}>${inner}</${section}></configuration>`);
    const changes = diffElements(parsed(before), parsed(after));
    const removals = changes
      .map((change) => diffLine(change, parsed(before), changes))
      .filter(({ kind }) => kind === "removed");
    assert.deepEqual(
      removals.map(({ text }) => text.split(">: ")[1]),
      [expected],
    );
  });
}
