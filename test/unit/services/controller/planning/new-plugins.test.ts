// Tests that resources with a missing plugin, and no others, are probed again when the cluster commits the plugin.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import type { EditResult } from "../../../../../runtime/model/edits/plan.ts";
import { addPluginEdits, approvePluginEdits } from "../../../../../runtime/model/edits/plugin.ts";
import { type Bench, resource, started } from "../bench.ts";

const PROBE = { attributes: { CRM_meta_op_target_rc: "7" } };
const NOT_INSTALLED = 5;

/** Node n2 has reported `a` and `b` as not installed, and `c` as stopped. */
function missing(): Bench {
  const other = { primitive: { id: "b", class: "ocf", provider: "heartbeat", type: "Dummy" } };
  const bench = started([
    resource(1, "monitor", "a", 2, PROBE),
    resource(2, "monitor", "b", 2, { ...PROBE, ...other }),
    resource(3, "monitor", "c", 2, PROBE),
  ]);
  for (const [at, rc] of [NOT_INSTALLED, NOT_INSTALLED, 7].entries()) bench.result(at, rc);
  return bench;
}

function agree(bench: Bench, result: EditResult): void {
  assert.ok("edits" in result);
  const edited = applyEdits(bench.cib, result.edits);
  assert.ok(edited.ok);
  bench.cib = edited.cib;
  bench.give({ type: "cib", cib: bench.cib });
}

const forgotten = (bench: Bench): string[] =>
  bench.effects.flatMap((effect) =>
    effect.type === "send" && effect.message.type === "history-clear"
      ? [`n${effect.to} ${effect.message.resource}`]
      : [],
  );

test("only the new plugin's resources are probed again, where it was missing, and as soon as it may run", () => {
  const bench = missing();
  const permissions = { read: ["/x"] };
  const version = { sha512: `sha512-${"A".repeat(86)}==`, api: 1, source: "x", permissions };
  agree(bench, addPluginEdits(bench.cib, "resource-agent", "other", { ...version, grants: permissions }));
  agree(bench, addPluginEdits(bench.cib, "resource-agent", "dummy", version));
  assert.deepEqual(forgotten(bench), [], "nobody has approved of it");
  agree(bench, approvePluginEdits(bench.cib, "dummy", permissions));
  assert.deepEqual(forgotten(bench), ["n2 a"]);
  assert.doesNotMatch(bench.xml, /<lrm_resource id="a"/);
  assert.match(bench.xml, /<lrm_resource id="b"/);
});

test("to a coordinator that has just taken over, no plugin is new", () => {
  const bench = missing();
  const permissions = {};
  const version = { sha512: `sha512-${"A".repeat(86)}==`, api: 1, source: "x", permissions, grants: permissions };
  bench.view([1, 2, 3], { coordinator: 2 });
  agree(bench, addPluginEdits(bench.cib, "resource-agent", "dummy", version));
  bench.view([1, 2, 3]);
  assert.deepEqual(forgotten(bench), []);
});
