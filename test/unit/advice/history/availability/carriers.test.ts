// The cause of an incident in which the link of a virtual IP is down.
//
// A node's `Witness` turns what it observes into marks, the entries of the availability record. `Replayer` derives
// outages and incidents from the marks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MarkSet } from "../../../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../../../runtime/advice/history/availability/replayer.ts";
import { Witness } from "../../../../../runtime/advice/history/witness/witness.ts";
import { updateEdits } from "../../../../../runtime/model/edits/update.ts";
import { type CarrierState, carrierAttribute } from "../../../../../runtime/model/records/carrier.ts";
import { clusterRecordEdit } from "../../../../../runtime/model/records/safety-state.ts";
import { FaultyCluster } from "../../../cli/simulated-node.ts";
import { EPOCH_MS } from "../../../services/cluster.ts";

const FOLLOWS = '<meta_attributes id="m"><nvpair id="m1" name="follow-carrier" value="true"/></meta_attributes>';

/** The address runs on n1, which has a witness. */
function witnessedAddress() {
  const cluster = new FaultyCluster(
    `<primitive id="ip" class="ocf" provider="systole" type="ip-address">${FOLLOWS}</primitive>`,
  );
  const now = () => Math.round(EPOCH_MS + cluster.nowMs);
  const marks = new MarkSet();
  marks.add([{ kind: "up", resource: "ip", node: "n1", epochMs: now(), earliestEpochMs: now() }]);
  const record = new Replayer(marks);
  const times = { detectionTimeoutMs: 1_000, startedEpochMs: now(), lastRunEpochMs: now() };
  const witness = new Witness({ self: 1, name: "n1", nameOf: (id) => `n${id}`, ...times, record }, cluster.cib);
  witness.changed({ cib: cluster.cib, standing: cluster.node(1).machine.standing, fencingHistory: [] }, now());
  cluster.beforeEffect = (id, effect) => {
    const { cib, standing, fencingHistory } = cluster.node(1).machine;
    if (id === 1 && effect.type === "cib") marks.add(witness.changed({ cib, standing, fencingHistory }, now()));
    if (id === 1 && effect.type === "operation-result") marks.add(witness.result(effect.result));
    return false;
  };

  return {
    cluster,
    update(options: Parameters<typeof updateEdits>[2]): void {
      const plan = updateEdits(cluster.cib, "ip", options);
      assert.ok("edits" in plan);
      cluster.change({ id: "update", edits: plan.edits, who: "root@n1", why: "" });
    },
    /** Publishes on these nodes the state of the link that carries the address. */
    publish(value: CarrierState, ...nodes: number[]): void {
      for (const node of nodes) cluster.input(node, { type: "attribute", name: carrierAttribute("ip"), value });
      cluster.run(2_000);
    },
    causes: () => record.record.incidents.map(({ faults: [first] }) => `${first?.title}: ${first?.text}`).join("\n"),
    isUnplanned: () => record.record.services[0]?.outages.at(-1)?.incident !== undefined,
  };
}

test("the incident after a mistyped device is the failed start", () => {
  const { cluster, update, publish, causes, isUnplanned } = witnessedAddress();
  cluster.onAgentCall = (_, { verb }) =>
    verb === "start" ? { outcome: "error", code: "arguments", reason: "There is no interface eht0" } : undefined;
  update({ params: [["device", "eht0"]] });
  publish("down", 1, 2);

  assert.match(causes(), /^Start of ip failed on n1: .*no interface eht0\)$/);
  assert.ok(isUnplanned());
});

const LOST = /^The cluster stopped ip on n1: .*after a change of the carrier for ip on n1$/;

test("a carrier that is lost soon after a change of the resource is an incident", () => {
  const { update, publish, causes } = witnessedAddress();
  update({ meta: [["priority", "1"]] });
  publish("unsteady", 1);
  publish("down", 1);
  assert.match(causes(), LOST);
});

test("a change outside the resources does not explain a link that is down at once", () => {
  const { cluster, publish, causes } = witnessedAddress();
  cluster.change({ id: "other", edits: [clusterRecordEdit(cluster.cib, "batch-limit", "9")], who: "root@n1", why: "" });
  publish("down", 1);
  assert.match(causes(), LOST);
});
