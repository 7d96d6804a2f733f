// Alerts and events about degraded instances, in a cluster of node machines under virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Report, reportAttribute, reportText } from "../../../../runtime/model/records/resource-report.ts";
import { CATCH_UP_MS } from "../../../../runtime/services/alerts/planned-work.ts";
import { RECOVERY_DELAY_MS } from "../../../../runtime/services/alerts/problems/instances.ts";
import { isOpen } from "../../../../runtime/services/alerts/problems/list.ts";
import { INHERITED_CLEAR_MS } from "../../../../runtime/services/alerts/problems/pages.ts";
import type { Alert } from "../../../../sdk/mod.ts";
import { Cluster } from "../cluster.ts";

const CONFIGURATION = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="web" class="ocf" provider="systole" type="dummy"><operations><op id="web-m" name="monitor" interval="10s" timeout="5s"/></operations></primitive></resources>
<constraints><rsc_location id="l" rsc="web" node="n2" score="50"/></constraints>`;
const ALERTS = `<alerts><alert id="ops" path="systole:webhook"><select><select_resources/><select_attributes/></select></alert></alerts>`;

/** `web` runs on n2. */
function running(alerts = ALERTS) {
  const cluster = new Cluster(3, CONFIGURATION + alerts);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(CATCH_UP_MS + 5_000);
  const sent: Alert[] = [];
  cluster.onAlertCall = (_, { alert }) => void (alert && sent.push(alert));
  /** Publishes a report of web's agent, lets time pass, and returns the alerts that were sent. */
  const report = (reported: Report, forMs = 2 * RECOVERY_DELAY_MS, node = 2): Alert[] => {
    cluster.input(node, { type: "attribute", name: reportAttribute("web"), value: reportText(reported) });
    cluster.run(forMs);
    return sent.splice(0);
  };
  return { cluster, report };
}

/** The main fields of an alert. The exit code 190 means "degraded". */
function facts(alert: Alert): unknown {
  if (alert.kind !== "resource") return alert.kind;
  const { sender, operation, intervalMs, rc, ok, degraded, reason } = alert;
  return [sender, operation, intervalMs, rc, ok, degraded, reason];
}

test("one alert when an instance becomes degraded, one when it recovers, and none in between", () => {
  const { report } = running();
  assert.deepEqual(report({ detail: "streaming", figures: { lagMs: 1 } }), []);
  assert.deepEqual(report({ degraded: "3 s behind" }).map(facts), [
    ["n2", "monitor", 10_000, 190, false, true, "3 s behind"],
  ]);
  assert.deepEqual(report({ degraded: "9 s behind", figures: { lagMs: 9_000 } }), []);
  assert.deepEqual(report({}).map(facts), [["n2", "monitor", 10_000, 0, true, false, ""]]);
  assert.equal(report({ degraded: "" }).length, 1);
});

test("a further alert when a degraded instance stops serving", () => {
  const { report } = running();
  report({ degraded: "behind" });

  assert.equal(report({ degraded: "cut off", unavailable: "cut off" }).length, 1);
  assert.deepEqual(report({ degraded: "still cut off", unavailable: "still cut off" }), []);
});

test("the events do not need a recipient", () => {
  const { cluster, report } = running("");
  report({ degraded: "behind" });
  assert.notEqual(cluster.whenEvent({ code: "degraded", resource: "web", node: "n2" }), undefined);
  assert.equal(cluster.whenEvent({ code: "recovered" }), undefined);
  report({ detail: "streaming" });
  assert.notEqual(cluster.whenEvent({ code: "recovered", resource: "web", node: "n2" }), undefined);
});

test("an instance whose report is removed because it stops has not recovered", () => {
  const { cluster, report } = running();
  report({ degraded: "behind" });
  assert.deepEqual(report({}, 100), []);
  cluster.input(2, { type: "attribute", name: "standby", value: "on" });
  cluster.run(3 * RECOVERY_DELAY_MS);
  assert.deepEqual(cluster.where("web"), ["n1"]);
  assert.equal(cluster.whenEvent({ code: "recovered" }), undefined);
});

test("a new coordinator does not repeat the alert", () => {
  const { cluster, report } = running();
  report({ degraded: "behind" });
  cluster.kill(1);
  cluster.view([2, 3]);
  assert.deepEqual(report({ degraded: "behind" }), []);
});

test("a stale report and the attributes of replication cause no alert", () => {
  const { cluster, report } = running();
  cluster.input(3, { type: "attribute", name: "replication-web", value: "7" });
  assert.deepEqual(report({ degraded: "behind" }, 1_000, 3), []);
});

test("a node whose process restarts repeats no alert, and still sends the all-clear", () => {
  const { cluster, report } = running();
  const restart = () => {
    cluster.silence(2);
    cluster.start(2);
    cluster.view([1, 2, 3]);
    cluster.run(3 * RECOVERY_DELAY_MS);
    assert.deepEqual(cluster.where("web"), ["n2"]);
  };
  const aboutHealth = (alerts: Alert[]) => alerts.flatMap((alert) => ("degraded" in alert ? [alert.degraded] : []));
  report({ degraded: "behind" });

  restart();
  assert.deepEqual(aboutHealth(report({ degraded: "behind" }, 2 * INHERITED_CLEAR_MS)), []);
  restart();
  assert.deepEqual(aboutHealth(report({}, INHERITED_CLEAR_MS)), [false]);
});

test("every member stores a degradation, until it ends", () => {
  const { cluster, report } = running();
  const stored = () => cluster.nodes.map(({ machine }) => machine.problemEntries.filter(isOpen).map(({ key }) => key));
  report({ degraded: "behind" });
  assert.deepEqual(stored(), [["n2 web"], ["n2 web"], ["n2 web"]]);
  report({});
  assert.deepEqual(stored(), [[], [], []]);
});
