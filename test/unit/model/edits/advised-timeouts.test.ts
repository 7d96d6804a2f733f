// Tests how the timeouts that an agent advises yield to the default timeout of the cluster.
//
// `after` (applied.ts) applies the edits that a command plans, and fails if they are refused or the result is invalid.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { childNamed, type Element } from "../../../../runtime/kernel/cib/element.ts";
import { createEdits, type NewResource } from "../../../../runtime/model/edits/create.ts";
import { defaultEdits } from "../../../../runtime/model/edits/meta.ts";
import { resourcePlaces } from "../../../../runtime/model/edits/plan.ts";
import { cloneEdits } from "../../../../runtime/model/edits/structure.ts";
import { after } from "./applied.ts";

const cibWith = (defaults = ""): Element =>
  parseXml(`<cib epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes/>
<resources><primitive id="old" class="ocf" provider="systole" type="dummy"><operations>
<op id="old-stop" name="stop" interval="0s" timeout="90s"/></operations></primitive></resources>
<constraints/>${defaults}</configuration><status/></cib>`);

const ruled = (condition: string): string =>
  `<op_defaults><meta_attributes id="d"><rule id="r" score="0">${condition}</rule><nvpair id="t" name="timeout" value="5min"/></meta_attributes></op_defaults>`;

const WEB: NewResource = {
  id: "web",
  agent: { class: "ocf", provider: "systole", type: "dummy" },
  params: [],
  meta: [],
  monitor: "10s",
  timeouts: { start: "1min", stop: "90s" },
  on: [],
};

const created = (cib: Element): Element => after(cib, createEdits(cib, WEB));
const withDefault = (cib: Element, timeout?: string): Element =>
  after(cib, defaultEdits(cib, "operations", "timeout", timeout));

function timeouts(cib: Element, id = "web"): string {
  const operations = childNamed(resourcePlaces(cib).get(id)?.element, "operations")?.children ?? [];
  return operations.map(({ attributes: { name, timeout = "default" } }) => `${name}:${timeout}`).join(" ");
}

const ADVISED = "start:1min stop:90s monitor:20s";
const DEFAULTED = "start:default stop:default monitor:default";

test("a default timeout applies whether it is set before or after the creation, and the advice returns without it", () => {
  assert.equal(timeouts(created(cibWith())), ADVISED);
  for (const cib of [created(withDefault(cibWith(), "5min")), withDefault(created(cibWith()), "5min")]) {
    assert.equal(timeouts(cib), DEFAULTED);
    assert.equal(timeouts(withDefault(cib)), ADVISED);
  }
});

test("an explicit timeout stays", () => {
  const edited = parseXml(formatXml(created(cibWith())).replace('timeout="1min"', 'timeout="2min"'));
  const cib = withDefault(edited, "5min");
  assert.equal(timeouts(cib), "start:2min stop:default monitor:default");
  assert.equal(timeouts(cib, "old"), "stop:90s");
});

test("a default with a rule counts where the rule always holds", () => {
  const only = (condition: string): string => timeouts(created(cibWith(ruled(condition))));
  assert.equal(only('<op_expression id="e" name="stop"/>'), "start:1min stop:default monitor:20s");
  assert.equal(only('<rsc_expression id="e" type="dummy"/>'), DEFAULTED);
  assert.equal(only('<rsc_expression id="e" type="nginx"/>'), ADVISED);
  assert.equal(only('<date_expression id="e" operation="lt" end="2100-01-01"/>'), ADVISED);
});

test("the monitor that a promotable clone gets follows the default too", () => {
  const cib = created(cibWith());
  const promotable = after(cib, cloneEdits(cib, "web", true, {}));
  assert.equal(timeouts(withDefault(promotable, "5min")), `${DEFAULTED} monitor:default`);
});

test("a default below the advice gives a warning, in either order", () => {
  const results = [
    createEdits(withDefault(cibWith(), "70s"), WEB),
    defaultEdits(created(cibWith()), "operations", "timeout", "70s"),
  ];
  for (const result of results) {
    const notes = "notes" in result ? result.notes.join("\n") : "";
    assert.match(notes, /stop of "web" \(90s\)/);
    assert.doesNotMatch(notes, /start of|"old"/);
  }
});
