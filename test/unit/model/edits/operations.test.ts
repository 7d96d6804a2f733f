// Tests the operations that `resource create` and `resource update` set, add and remove.
//
// `after` (applied.ts) applies the edits that a command plans, and fails if they are refused or the result is invalid.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { childNamed, type Element } from "../../../../runtime/kernel/cib/element.ts";
import { createEdits } from "../../../../runtime/model/edits/create.ts";
import { defaultEdits } from "../../../../runtime/model/edits/meta.ts";
import { type OperationSpec, readOperations } from "../../../../runtime/model/edits/operation-syntax.ts";
import { operationText } from "../../../../runtime/model/edits/operations.ts";
import { type EditResult, resourcePlaces } from "../../../../runtime/model/edits/plan.ts";
import { updateEdits } from "../../../../runtime/model/edits/update.ts";
import { runs } from "../../../runs.ts";
import { after, section } from "./applied.ts";

const EMPTY = parseXml(`<cib epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes/><resources>
<template id="t" class="ocf" provider="systole" type="dummy"><operations><op id="t-m" name="monitor" interval="7s" timeout="70s"/></operations></template>
<primitive id="heir" template="t"/></resources><constraints/></configuration><status/></cib>`);
/** The timeouts that the agent advises. */
const ADVISED = { stop: "90s" };

function specs(text = ""): OperationSpec[] {
  const read = readOperations(text === "" ? [] : [text]);
  assert.ok(!("refused" in read), text);
  return read;
}

/** A CIB with the new resource web, which has the operations in `text`. */
function created(text = "", clone?: "promotable"): Element {
  const agent = { class: "ocf", provider: "systole", type: "dummy" };
  const request = { id: "web", agent, params: [], meta: [], monitor: "10s", timeouts: ADVISED, on: [] };
  return after(EMPTY, createEdits(EMPTY, { ...request, operations: specs(text), ...(clone && { clone }) }));
}

type Texts = { readonly set?: string; readonly add?: string; readonly remove?: string };

function update(cib: Element, { set, add, remove }: Texts, id = "web"): EditResult {
  return updateEdits(cib, id, {
    operations: { set: specs(set), add: specs(add), remove: specs(remove) },
    advised: ADVISED,
  });
}

const updated = (cib: Element, texts: Texts, id = "web"): Element => after(cib, update(cib, texts, id));
const operations = (cib: Element, id = "web"): string[] =>
  (childNamed(resourcePlaces(cib).get(id)?.element, "operations")?.children ?? []).map(operationText);

test("a new resource gets the given operations, and the default ones too", () => {
  assert.deepEqual(operations(created("start timeout=5min monitor,interval=30s,on-fail=STOP monitor interval=1h")), [
    "stop timeout=90s",
    "monitor interval=30s timeout=20s on-fail=stop",
    "start timeout=5min",
    "monitor interval=1h timeout=20s",
  ]);
});

test("a monitor without a role applies to each role that is not named", () => {
  const monitors = (text: string): string[] => operations(created(text, "promotable")).slice(1);
  assert.deepEqual(monitors("monitor interval=10s timeout=1min"), [
    "monitor interval=10s timeout=1min role=Promoted",
    "monitor interval=11s timeout=1min role=Unpromoted",
  ]);
  assert.deepEqual(monitors("monitor interval=10s monitor role=promoted interval=11s on-fail=demote"), [
    "monitor interval=11s timeout=20s on-fail=demote role=Promoted",
    "monitor interval=10s timeout=20s role=Unpromoted",
  ]);
  const unwatched = updated(created("", "promotable"), { remove: "monitor" });
  assert.deepEqual(
    operations(updated(unwatched, { set: "monitor interval=10s" })),
    operations(created("", "promotable")),
  );
});

test("one of several monitors is added, changed and removed by its interval", () => {
  const two = updated(created(), { add: "monitor interval=5min OCF_CHECK_LEVEL=10" });
  assert.match(section(two, "resources"), /name="OCF_CHECK_LEVEL" value="10"/);
  const changed = updated(two, { set: "monitor interval=300s timeout=2min OCF_CHECK_LEVEL=" });
  assert.deepEqual(operations(changed).slice(1), [
    "monitor interval=10s timeout=20s",
    "monitor interval=5min timeout=2min",
  ]);
  assert.doesNotMatch(section(changed, "resources"), /OCF_CHECK_LEVEL/);
  assert.ok("refused" in update(two, { set: "monitor interval=20s" }));
  assert.deepEqual(operations(updated(changed, { remove: "monitor interval=5min" })), operations(created()));
});

test("an explicit timeout overrides the default even if it equals the advice, and the advice returns when it is deleted", () => {
  const chosen = created("stop timeout=90s");
  const defaulted = after(chosen, defaultEdits(chosen, "operations", "timeout", "5min"));
  assert.deepEqual(operations(defaulted), ["stop timeout=90s", "monitor interval=10s"]);
  assert.equal(operations(updated(defaulted, { set: "stop timeout=" }))[0], "stop");
  assert.equal(operations(updated(created("stop timeout=1h"), { set: "stop timeout=" }))[0], "stop timeout=90s");
});

test("an operation of a template keeps its other options when one is changed", () => {
  const cib = updated(EMPTY, { set: "monitor on-fail=block" }, "heir");
  assert.deepEqual(operations(cib, "heir"), ["monitor interval=7s timeout=70s on-fail=block"]);
});

test("repeating a change is a no-op", () => {
  const set = "start timeout=1min monitor interval=3s timeout= OCF_CHECK_LEVEL=10";
  const again = update(updated(created(), { set }), { set });
  assert.deepEqual("edits" in again && again.edits, []);
});

test("an operation that the cluster would ignore or misread is refused", () => {
  const words = [
    "strat timeout=1s",
    "timeout=1s",
    "start timout=1s",
    "start timeout=0",
    "start timeout=PT1M",
    "start timeout=0.5min",
  ];
  const more = [
    "start interval=5s",
    "stop role=Promoted",
    "start on-fail=explode",
    "start timeout=1s timeout=2s",
    "monitor interval=",
    "",
  ];
  for (const text of [...words, ...more]) assert.ok("refused" in readOperations([text]), text);
  const refusals: readonly Texts[] = [
    { set: "start timeout=1min stop on-fail=standby" },
    { set: "monitor on-fail=demote" },
    { set: "monitor interval=5s role=Promoted" },
    { set: "start" },
    { add: "monitor interval=10000ms" },
    { add: "monitor timeout=5s" },
    { add: "stop timeout=5s" },
    { remove: "promote" },
    { remove: "stop timeout=90s" },
  ];
  for (const texts of refusals) assert.ok("refused" in update(created(), texts), JSON.stringify(texts));
});

test("any arguments are refused, or leave a valid configuration", () => {
  const options = [
    "interval=10s",
    "interval=11s",
    "interval=0",
    "timeout=",
    "timeout=3",
    "role=Promoted",
    "role=Unpromoted",
    "on-fail=demote",
    "on-fail=",
    "enabled=false",
    "OCF_CHECK_LEVEL=1",
    "__proto__=1",
  ];
  const spec = fc.tuple(
    fc.constantFrom("monitor", "monitor", "start", "stop", "promote"),
    fc.subarray(options, { maxLength: 2 }),
  );
  const text = fc.oneof({ weight: 9, arbitrary: spec.map((parts) => parts.flat().join(" ")) }, fc.string());
  const step = fc.tuple(fc.constantFrom("set", "add", "remove"), fc.array(text, { maxLength: 2 }));
  const law = fc.property(fc.boolean(), fc.array(step, { maxLength: 6 }), (isPromotable, steps) => {
    let cib = created("", isPromotable ? "promotable" : undefined);
    for (const [how, texts] of steps) {
      const read = readOperations(texts);
      const result =
        "refused" in read ? read : updateEdits(cib, "web", { operations: { [how]: read }, advised: ADVISED });
      if (!("refused" in result)) cib = after(cib, result);
    }
  });
  fc.assert(law, { seed: 31, numRuns: runs(1_000) });
});
