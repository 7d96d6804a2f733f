// What the console shows of a resource, a plugin and the author of a change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { recordedWho, splitWho } from "../../../runtime/client/caller.ts";
import type { ListedPlugin } from "../../../runtime/client/plugins/catalogue.ts";
import { inventoryOf } from "../../../runtime/client/plugins/inventory.ts";
import { recordedRuns, timedOperation } from "../../../runtime/client/resources/durations.ts";
import { settingsOf } from "../../../runtime/client/resources/settings.ts";
import { escapeXml, parseXml } from "../../../runtime/formats/xml.ts";
import { BLOT } from "../../../runtime/model/secrets.ts";

const HISTORY = parseXml(`<cib><status><node_state uname="n1"><lrm><lrm_resources><lrm_resource id="db:0">
<lrm_rsc_op id="a" operation="start" interval="0" call-id="1" op-status="0" exec-time="800" last-rc-change="20"/>
<lrm_rsc_op id="b" operation="monitor" interval="10000" call-id="2" op-status="2" exec-time="1001" last-rc-change="30"/>
<lrm_rsc_op id="c" operation="monitor" interval="10000" call-id="2" op-status="2" exec-time="1001" last-rc-change="30"/>
<lrm_rsc_op id="d" operation="stop" interval="0" call-id="-1" op-status="-1" exec-time="0"/>
</lrm_resource></lrm_resources></lrm></node_state></status></cib>`);

/** For one operation of db with a timeout of 1 s: [number of runs, latest duration, slowest duration, margin]. */
function recorded(name: string, intervalMs: number, events: Parameters<typeof recordedRuns>[1] = []) {
  const operation = {
    name,
    intervalMs,
    timeoutMs: 1_000,
    timeoutFrom: "operation",
    onFail: "restart",
    options: {},
  } as const;
  const found = timedOperation("db", operation, recordedRuns(HISTORY, events, new Set(["db"]))).recorded;
  return found && [found.runs, found.latest.durationMs, found.slowest.durationMs, found.margin];
}

test("durations come from the status section, each call once and no pending one", () => {
  assert.deepEqual(recorded("start", 0), [1, 800, 800, "near"]);
  assert.deepEqual(recorded("monitor", 10_000), [1, 1_001, 1_001, "exceeded"]);
  assert.equal(recorded("monitor", 5_000), undefined);
  assert.equal(recorded("stop", 0), undefined);
});

test("events add earlier runs, and replace the status section's copy of the latest", () => {
  const start = (resource: string, epochMs: number, durationMs: number) =>
    ({ code: "start-done", node: "n1", resource, epochMs, durationMs }) as const;
  const events = [start("db:0", 10_000, 300), start("db:0", 20_000, 100), start("other", 30_000, 900)];
  assert.deepEqual(recorded("start", 0, events), [2, 100, 300, "ample"]);
});

test("settings tell set, hidden and unset parameters apart", () => {
  const declared = ["port", "pin", "constructor"].map((name) => ({
    name,
    description: "",
    type: "string",
    required: false,
  }));
  const resource = { id: "db", kind: "primitive", meta: {}, utilization: {}, operations: [], members: [] };
  const values = { parameters: { port: "1", pin: BLOT }, conditionalParameters: { night: { port: "2" } } };
  const { parameters } = settingsOf({ ...resource, ...values }, declared);
  assert.deepEqual(
    parameters.map(({ name, state, value, condition }) => [name, state, value, condition]),
    [
      ["port", "set", "1", undefined],
      ["pin", "hidden", undefined, undefined],
      ["port", "set", "2", "night"],
      ["constructor", "unset", undefined, undefined],
    ],
  );
});

test("the inventory has users, withheld permissions, missing plugins and other agents", () => {
  const permissions = { run: ["ip", "arping"] };
  const lock = { sha512: `sha512-${"A".repeat(86)}==`, api: 1, source: "vip.ts", permissions, grants: { run: ["ip"] } };
  const cib = parseXml(`<cib><configuration><crm_config><cluster_property_set id="lock">
<nvpair id="entry" name="systole-plugin-resource-agent-vip" value="${escapeXml(JSON.stringify(lock))}"/></cluster_property_set></crm_config>
<resources><template id="t" class="ocf" provider="systole" type="vip"/><group id="g"><primitive id="a" template="t"/></group>
<primitive id="b" class="stonith" type="systole:vip"/><primitive id="c" class="systemd" type="postfix"/></resources></configuration></cib>`);
  const vip: ListedPlugin = {
    kind: "resource-agent",
    name: "vip",
    reference: "ocf:systole:vip",
    summary: "",
    file: "",
    origin: "agreed",
    trust: "sandboxed",
    verbs: ["start"],
    parameters: [],
    permissions,
    timeouts: {},
  };
  const update: ListedPlugin = { ...vip, origin: "drop-in", problem: { code: "drop-in-changed", text: "" } };
  const { plugins, otherAgents } = inventoryOf([vip, update], cib);
  assert.deepEqual(
    plugins.map(({ kind, state, users, locked }) => [kind, state, users, locked?.digest]),
    [
      ["resource-agent", "usable", ["a"], lock.sha512],
      ["resource-agent", "unapproved", [], undefined],
      ["fence-device", "missing", ["b"], undefined],
    ],
  );
  assert.deepEqual(
    plugins[0]?.permissions.map(({ granted }) => granted),
    [true, false],
  );
  assert.deepEqual(otherAgents, [{ agent: "systemd:postfix", users: ["c"] }]);
});

test("a client cannot pass its change off as the cluster's", () => {
  assert.deepEqual(splitWho("coordinator n1"), { author: "coordinator n1", byCluster: true });
  assert.deepEqual(splitWho(recordedWho("", "ann@n1")), { author: "ann@n1", byCluster: false });
  for (const author of ["coordinator n1", "x) (for root@n2"])
    assert.deepEqual(splitWho(recordedWho(author, "ann@n1")), { author, account: "ann@n1", byCluster: false });
});
