// Which changes give an id to another resource, and what is then hidden of the former one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { showsEvent } from "../../../runtime/api/acl/views.ts";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { Privileges } from "../../../runtime/model/acl/privileges.ts";
import { rulesOf } from "../../../runtime/model/acl/rules.ts";
import { createdEpochMs, withCreations } from "../../../runtime/model/records/creations.ts";
import { createCibRedactor } from "../../../runtime/model/secrets.ts";
import { guardChange } from "../../../runtime/services/guard.ts";
import { cibForAnn } from "./acl/sample.ts";

const NONE = parseXml("<cib><configuration/></cib>");
const configurationOf = (cib: Element) => childNamed(cib, "configuration") ?? assert.fail();

const service = (id: string, program: string, type = "process") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}"><instance_attributes id="${id}-i"><nvpair id="${id}-p" name="program" value="${program}"/></instance_attributes></primitive>`;

/** Replaces the configuration with one that has only these resources, as `cib apply` does. */
function applied(previous: Element, resources: string, epochMs: number): Element {
  const next = parseXml(`<cib><configuration><resources>${resources}</resources></configuration></cib>`);
  const edits = [{ edit: "replace-configuration", element: configurationOf(next) } as const];
  const request = { id: "id", who: "test", why: "test", edits };
  const guarded = guardChange({ nodes: [] }, { request, from: 1, previous, next, epochMs });
  return "code" in guarded ? assert.fail(guarded.text) : guarded;
}

const [A, B] = [service("a", "pay"), service("b", "shop")];
/** The resources after each change, and then the times of a and b. The changes are made at 2, 3 and so on. */
const CASES: Record<string, [changes: string[], times: (number | undefined)[]]> = {
  "no change": [[A + B], [1, 1]],
  "a new parameter": [[service("a", "other") + B], [1, 1]],
  "the parameters of a sibling": [[service("a", "shop") + B], [1, 1]],
  "a new group and clone": [[`<clone id="c"><group id="g">${A}${B}</group></clone>`], [1, 1]],
  "a deletion": [[B], [undefined, 1]],
  "a deletion and its undo": [
    [B, A + B],
    [3, 1],
  ],
  "a rename over a deleted resource": [[service("a", "shop")], [2, undefined]],
  "a swap": [[service("a", "shop") + service("b", "pay")], [2, 2]],
  "another agent": [[service("a", "pay", "other") + B], [2, 1]],
};

for (const [name, [changes, times]] of Object.entries(CASES))
  test(`the times of creation after ${name}`, () => {
    const cib = changes.reduce((now, resources, at) => applied(now, resources, at + 2), applied(NONE, A + B, 1));
    assert.deepEqual([createdEpochMs(cib, "a:1"), createdEpochMs(cib, "b")], times);
  });

test("two creations in one millisecond are both recorded", () => {
  const cib = applied(applied(NONE, A, 5), A + B, 5);
  assert.deepEqual([createdEpochMs(cib, "a"), createdEpochMs(cib, "b")], [5, 5]);
});

test("a limited user gets no event from before the creation of the resource", () => {
  const cib = withCreations(NONE, cibForAnn('read xpath="/cib"', 'deny reference="db"'), 5_000);
  const ann = new Privileges(cib, rulesOf(cib, { name: "ann", groups: [] }));
  const shown = [4_999, 5_000].map((epochMs) => showsEvent(ann, { epochMs, resource: "web", text: "web failed" }));
  assert.deepEqual(shown, [false, true]);
});

test("a recorded failure from before the creation loses its quoted output", () => {
  const entry = (seconds: number) =>
    `<lrm_rsc_op id="e${seconds}" last-rc-change="${seconds}" exit-reason="ended; its last output: \`said-${seconds}\`"/>`;
  const configuration = configurationOf(applied(NONE, A, 5_500));
  const status = parseXml(
    `<cib><status><node_state id="1"><lrm><lrm_resources><lrm_resource id="a:0">${entry(4)}${entry(5)}</lrm_resource></lrm_resources></lrm></node_state></status></cib>`,
  );
  const shown = formatXml(createCibRedactor(configuration, new Set()).shown(status));
  assert.deepEqual(shown.match(/said-\d/g), ["said-5"]);
});
