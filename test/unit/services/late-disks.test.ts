// A file system whose disk was missing is started again when the preflight finds the disk, within limits.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { configurationAt } from "../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import {
  definitionOn,
  PREFLIGHT_ATTRIBUTE,
  type Preflight,
  preflightText,
  primitivesById,
} from "../../../runtime/model/records/preflight.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { Cluster, EPOCH_MS } from "./cluster.ts";

const MISSING: Preflight = { state: "not-ready", reason: "/dev/sdb does not exist." };
const READY: Preflight = { state: "ready" };

/** `disk` has failed to start on both nodes. */
class Site extends Cluster {
  isFailing = true;

  constructor({ type = "Filesystem", onFail = "restart", finding = MISSING } = {}) {
    super(
      2,
      `<crm_config><cluster_property_set id="p"><nvpair id="p1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
      <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
      <resources><primitive id="disk" class="ocf" provider="heartbeat" type="${type}">
        <operations><op id="start" name="start" interval="0" on-fail="${onFail}"/></operations></primitive></resources><constraints/>`,
    );
    this.onAgentCall = (_, { verb }) =>
      verb === "start" && this.isFailing ? { outcome: "exit", code: 1, reason: "" } : undefined;
    this.start(1, 2);
    this.view([1, 2]);
    this.run(5_000);
    for (const id of [1, 2]) this.publish(id, finding);
  }

  /** Publishes the result of a node's preflight check of `disk`. */
  publish(id: number, result: Preflight): void {
    const { cib } = this.node(id).machine;
    const moment = momentAt(EPOCH_MS, 0);
    const disk = primitivesById(configurationAt(cib, moment)).get("disk") ?? assert.fail();
    const value = preflightText([[definitionOn(cib, disk, `n${id}`, moment), result]], new Set());
    this.input(id, { type: "attribute", name: PREFLIGHT_ATTRIBUTE, value });
    this.run(5_000);
  }

  /** Where it runs, and where it has failed. */
  get state() {
    const { failedOperations } = clusterStatus(this.node(1).machine.cib);
    return [this.where("disk"), failedOperations.map(({ node }) => node).sort()];
  }
}

test("each node's failure is cleared when it finds the disk", () => {
  const site = new Site();
  site.isFailing = false;
  assert.deepEqual(site.state, [[], ["n1", "n2"]]);

  site.publish(2, READY);
  assert.deepEqual(site.state, [["n2"], ["n1"]]);
  site.publish(1, READY);
  assert.deepEqual(site.state[1], []);
});

test("a failed retry is the last", () => {
  const site = new Site();
  // The disk is found, but the retry on n1 fails as well.
  site.publish(1, READY);

  site.isFailing = false;
  site.publish(1, MISSING);
  site.publish(1, READY);
  assert.deepEqual(site.state, [[], ["n1", "n2"]]);
});

for (const [name, { waitMs, ...setup }] of Object.entries({
  "the disk appears much later": { waitMs: 16 * 60_000 },
  "the preflight has never missed the disk": { waitMs: 0, finding: READY },
  "it is no file system": { waitMs: 0, type: "pgsql" },
  "on-fail is stop": { waitMs: 0, onFail: "stop" },
}))
  test(`the failures stay if ${name}`, () => {
    const site = new Site(setup);
    const before = site.state;
    site.isFailing = false;
    site.run(waitMs);
    for (const id of [1, 2]) site.publish(id, READY);
    assert.deepEqual(site.state, before);
  });
