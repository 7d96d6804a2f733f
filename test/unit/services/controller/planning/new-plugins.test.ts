// Tests that resources with a missing plugin, and no others, are probed again when the cluster commits the plugin.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import type { EditResult } from "../../../../../runtime/model/edits/plan.ts";
import { addPluginEdits, approvePluginEdits } from "../../../../../runtime/model/edits/plugin.ts";
import { type Harness, resource, started } from "../harness.ts";

const PROBE = { attributes: { CRM_meta_op_target_rc: "7" } };
const NOT_INSTALLED = 5;

/** Node n2 has reported `a` and `b` as not installed, and `c` as stopped. */
function missing(): Harness {
  const other = { primitive: { id: "b", class: "ocf", provider: "heartbeat", type: "Dummy" } };
  const harness = started([
    resource(1, "monitor", "a", 2, PROBE),
    resource(2, "monitor", "b", 2, { ...PROBE, ...other }),
    resource(3, "monitor", "c", 2, PROBE),
  ]);
  for (const [at, rc] of [NOT_INSTALLED, NOT_INSTALLED, 7].entries()) harness.result(at, rc);
  return harness;
}

/** Commits an edit of the plugin lock. */
function agree(harness: Harness, result: EditResult): void {
  assert.ok("edits" in result);
  const edited = applyEdits(harness.cib, result.edits);
  assert.ok(edited.ok);
  harness.cib = edited.cib;
  harness.give({ type: "cib", cib: harness.cib });
}

/** The histories that nodes were told to forget, and so to probe again. */
const forgotten = (harness: Harness): string[] =>
  harness.effects.flatMap((effect) =>
    effect.type === "send" && effect.message.type === "history-clear"
      ? [`n${effect.to} ${effect.message.resource}`]
      : [],
  );

test("only the new plugin's resources are probed again, where it was missing, and as soon as it may run", () => {
  const harness = missing();
  const permissions = { read: ["/x"] };
  const version = { sha512: `sha512-${"A".repeat(86)}==`, api: 1, source: "x", permissions };
  agree(harness, addPluginEdits(harness.cib, "resource-agent", "other", { ...version, grants: permissions }));
  agree(harness, addPluginEdits(harness.cib, "resource-agent", "dummy", version));
  assert.deepEqual(forgotten(harness), [], "nobody has approved of it");
  agree(harness, approvePluginEdits(harness.cib, "dummy", permissions));
  assert.deepEqual(forgotten(harness), ["n2 a"]);
  assert.doesNotMatch(harness.xml, /<lrm_resource id="a"/);
  assert.match(harness.xml, /<lrm_resource id="b"/);
});

test("to a coordinator that has just taken over, no plugin is new", () => {
  const harness = missing();
  const permissions = {};
  const version = { sha512: `sha512-${"A".repeat(86)}==`, api: 1, source: "x", permissions, grants: permissions };
  harness.view([1, 2, 3], { coordinator: 2 });
  agree(harness, addPluginEdits(harness.cib, "resource-agent", "dummy", version));
  harness.view([1, 2, 3]);
  assert.deepEqual(forgotten(harness), []);
});
