// A corrected or undone mistake clears the failures that it has caused, and no others.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { Cluster } from "./cluster.ts";

const FAILURE = { outcome: "exit", code: 1, reason: "" };
const ORDER = '<rsc_order id="order" first="disk" then="web"/>';

function configuration({ directory = "/srv", timeout = "20s", order = ORDER, role = "Started", note = "" } = {}) {
  return `<crm_config><cluster_property_set id="p"><nvpair id="p1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
    <resources><primitive id="disk" class="ocf" provider="lab" type="disk" description="${note}">
      <instance_attributes id="d"><nvpair id="d1" name="directory" value="${directory}"/></instance_attributes></primitive>
    <primitive id="web" class="ocf" provider="lab" type="web">
      <meta_attributes id="w"><nvpair id="w1" name="target-role" value="${role}"/></meta_attributes>
      <operations><op id="start" name="start" interval="0" timeout="${timeout}"/></operations></primitive></resources>
    <constraints><rsc_location id="home" rsc="web" node="n1" score="100"/>${order}</constraints>`;
}

/** A running cluster in which web is ordered after disk, and prefers n1. */
class Site extends Cluster {
  /** The calls of web that fail, such as "start n1". */
  failing = /^$/;

  constructor() {
    super(3, configuration());
    this.onAgentCall = (node, { resource, verb }) =>
      resource.id === "web" && this.failing.test(`${verb} ${node}`) ? FAILURE : undefined;
    this.start(1, 2, 3);
    this.view([1, 2, 3]);
    this.run(5_000);
  }

  /** Replaces the configuration with one that has these settings. From then on, the calls that match `failing` fail. */
  configure(settings = {}, failing = /^$/) {
    this.failing = failing;
    const element = parseXml(`<configuration>${configuration(settings)}</configuration>`);
    const request = { id: `${this.nowMs}`, who: "test", why: "", edits: [{ edit: "replace-configuration", element }] };
    this.input(2, { type: "change", request });
    this.run(60_000);
    assert.equal(this.answers.get(request.id)?.outcome, "done");
  }

  get failures() {
    return clusterStatus(this.node(2).machine.cib).failedOperations.map(
      ({ operation, node }) => `${operation} ${node}`,
    );
  }
}

for (const [name, mistake] of Object.entries({
  "a parameter of a prerequisite": { directory: "/svr" },
  "a timeout": { timeout: "2s" },
  "a missing order": { order: "" },
}))
  for (const failing of [/start/, /start n1/])
    test(`undoing ${name} clears the failures of ${failing}, and another change does not`, () => {
      const site = new Site();
      site.configure({ role: "Stopped" });
      site.configure(mistake, failing);
      site.configure({ ...mistake, note: "unrelated" });
      assert.ok(site.failures.includes("start n1"));

      site.configure();
      assert.deepEqual([site.failures, site.where("web")], [[], ["n1"]]);
    });

test("another coordinator takes up the correction of a service that is down", () => {
  const site = new Site();
  site.configure({ directory: "/svr" }, /start/);
  site.kill(1);
  site.view([2, 3]);
  site.run(5_000);
  assert.deepEqual(site.where("web"), []);

  site.configure({ directory: "/data" });
  assert.deepEqual([site.failures, site.where("web").length], [[], 1]);
});

test("a failure that no change has caused keeps a running service off its node", () => {
  const site = new Site();
  site.configure({ role: "Stopped" });
  site.configure({}, /start n1/);

  site.configure({ timeout: "30s" });
  site.configure({ directory: "/data" });
  assert.deepEqual(site.failures, ["start n1"]);
});

test("a failed stop stays", () => {
  const site = new Site();
  site.configure({ directory: "/svr" }, /stop/);
  site.configure();
  assert.deepEqual(site.failures, ["stop n1"]);
});
