// The incidents of remote and guest nodes, as n1 records them from its own results and from the CIB.
//
// A node's `Witness` turns what it observes into marks, the entries of the availability record. `Replayer` derives
// outages and incidents from the marks.
//
// The CIBs are written by hand (../../../model/status/remote-cibs.ts). `member(id, running, isLost)` and `remote(name,
// running, state)` give the status of a node, with the resources that run there. A "!" after a resource means that its
// monitor has failed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MarkSet } from "../../../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../../../runtime/advice/history/availability/replayer.ts";
import { Witness } from "../../../../../runtime/advice/history/witness/witness.ts";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import { RemoteNodeAlerts } from "../../../../../runtime/services/alerts/remote-nodes.ts";
import { attributeEdit } from "../../../../../runtime/services/attributes/edits.ts";
import type { ResourceIdentity } from "../../../../../runtime/services/calls.ts";
import { ATTACHED, GUEST, member, R1, remote, remoteCib, resource } from "../../../model/status/remote-cibs.ts";
import { settledCluster } from "../../forecast/fixtures.ts";

const ALL = settledCluster({ resources: "" }).nodes[0]?.machine.standing ?? assert.fail();
const members = ALL.view.members.map((one) => ({ ...one, featureLevel: 6 }));
const [FULL, WITHOUT_N3] = [members, members.slice(0, 2)].map((some) => ({
  ...ALL,
  view: { ...ALL.view, members: some },
}));
const RESOURCES = [R1, GUEST, resource("web")];
/** The attributes of a remote node's state: lost and not yet fenced, and fenced. */
const LOST = 'in_ccm="false" node_fenced="0" systole-owner="1.1.7"';
const OFF = 'in_ccm="false" expected="down" node_fenced="200"';

/** The witness of n1, which sees these node states at second 10. Times are in seconds. */
function witnessed(...states: string[]) {
  const marks = new MarkSet();
  const replayer = new Replayer(marks);
  const times = { detectionTimeoutMs: 1_000, startedEpochMs: 0, lastRunEpochMs: 0 };
  const cibOf = (now: string[]) => remoteCib({ resources: RESOURCES, states: now });
  const witness = new Witness({ self: 1, name: "n1", nameOf: (id) => `n${id}`, ...times, record: replayer }, cibOf([]));

  let cib = cibOf([]);
  // The CIB changes to these node states.
  const show = (seconds: number, now: string[], standing = FULL, fencingHistory = []): void => {
    cib = cibOf(now);
    marks.add(witness.changed({ cib, standing, fencingHistory }, seconds * 1_000));
    marks.add(witness.reconcile(seconds * 1_000 + 1));
  };
  /** Sets the report of web's agent on r1, and leaves the histories alone. */
  const report = (seconds: number, value: string | null): void => {
    const edited = applyEdits(cib, [attributeEdit(cib, "r1", "systole-report-web", value) ?? assert.fail()]);
    cib = edited.ok ? edited.cib : assert.fail(edited.reason);
    marks.add(witness.changed({ cib, standing: FULL, fencingHistory: [] }, seconds * 1_000));
  };
  let callId = 0;
  const perform = (seconds: number, id: string, action: string, rc = 0): void => {
    const agent: ResourceIdentity = { id, class: "ocf", provider: "pacemaker", type: id === "r1" ? "remote" : "Dummy" };
    const intervalMs = action === "monitor" ? 10_000 : 0;
    const operation = {
      resource: agent,
      action,
      intervalMs,
      timeoutMs: 5_000,
      transitionKey: "1:1:0:x",
      operationKey: "",
      startDelayMs: 0,
      parameters: {},
      meta: {},
    };
    callId += 1;
    const result = {
      callId,
      rc,
      status: "done",
      reason: "",
      startedEpochMs: seconds * 1_000,
      execTimeMs: 0,
      queueTimeMs: 0,
    } as const;
    marks.add(witness.result({ ...result, operation, node: 1, incarnation: 1 }));
  };
  // The faults of each incident, and each outage as "service from-to kind". An end of 0 means that it goes on.
  const summary = () => {
    const { incidents, services } = replayer.record;
    const outages = services.flatMap(({ id, outages }) =>
      outages.map(
        (outage) =>
          `${id} ${outage.lastGoodEpochMs / 1_000}-${(outage.endEpochMs ?? 0) / 1_000} ${outage.incident ? "unplanned" : "planned"}`,
      ),
    );
    return { faults: incidents.map(({ faults }) => faults.map(({ kind, node }) => `${kind} ${node}`)), outages };
  };

  show(10, states);
  return { show, report, perform, summary };
}

test("a lost remote node is one incident, with the downtime of its services", () => {
  const { show, perform, summary } = witnessed(member(1, ["r1"]), remote("r1", ["web"]));
  perform(100, "r1", "monitor", 1);
  show(100, [member(1, ["r1!"]), remote("r1", ["web"], `${LOST} systole-heard="95000"`)]);
  show(102, [member(1), remote("r1", [], OFF)]);
  perform(103, "web", "start");
  assert.deepEqual(summary(), { faults: [["node-lost r1"]], outages: ["web 95-103 unplanned"] });
});

test("a loss that is read only after its fence is still the cause of the incident", () => {
  const { show, perform, summary } = witnessed(member(1, ["r1"]), remote("r1", ["web"]));
  const fence = { target: "r1", action: "off", state: "done", epochMs: 100_000, durationMs: 100 };
  show(101, [member(1), remote("r1", [], `${OFF} systole-heard="95000"`)], FULL, [fence]);
  perform(103, "web", "start");
  assert.deepEqual(summary(), { faults: [["node-lost r1"]], outages: ["web 95-103 unplanned"] });
});

test("without a last sign of life on record, an outage begins one timeout before the loss", () => {
  const { show, perform, summary } = witnessed(member(1, ["r1"]), remote("r1", ["web"]));
  show(100, [member(1, ["r1!"]), remote("r1", ["web"], LOST)]);
  show(102, [member(1), remote("r1", [], OFF)]);
  perform(103, "web", "start");
  assert.deepEqual(summary(), { faults: [["node-lost r1"]], outages: ["web 70-103 unplanned"] });
});

test("neither a move nor the loss of the connection's owner is an outage", () => {
  const { show, perform, summary } = witnessed(member(1, ["r1"]), remote("r1", ["web"]));
  perform(11, "r1", "start");
  perform(50, "r1", "stop");
  show(51, [member(3, ["r1"]), remote("r1", ["web"])]);
  assert.deepEqual(summary(), { faults: [], outages: [] });

  show(100, [member(3, ["r1"], true), remote("r1", ["web"])], WITHOUT_N3);
  show(103, [member(1, ["r1"]), remote("r1", ["web"])], WITHOUT_N3);
  assert.deepEqual(summary(), { faults: [["node-lost n3"]], outages: [] });
});

test("a reboot that is over before the node counts as lost ends its services, too", () => {
  const { show, summary } = witnessed(member(1, ["r1"]), remote("r1", ["web"]));
  show(100, [member(1), remote("r1", [], OFF)]);
  show(104, [member(1, ["r1"]), remote("r1", ["web"])]);
  assert.deepEqual(summary(), { faults: [["node-restarted r1"]], outages: ["web 70-104 unplanned"] });
});

test("a service on a remote node is down while it reports that it does not serve", () => {
  const { report, summary } = witnessed(member(1, ["r1"]), remote("r1", ["web"]));
  report(100, JSON.stringify({ unavailable: "commits wait" }));
  report(110, JSON.stringify({ unavailable: "commits still wait" }));
  report(130, null);
  assert.deepEqual(summary(), { faults: [["blocked r1"]], outages: ["web 100-130 unplanned"] });
});

test("the services of a guest go down with its host, in the same incident", () => {
  const { show, summary } = witnessed(member(3, ["vm", "g1"]), remote("g1", ["web"]));
  show(100, [member(3, ["vm", "g1"], true), remote("g1", ["web"])], WITHOUT_N3);
  show(102, [remote("g1", [], OFF)], WITHOUT_N3);
  show(110, [member(2, ["vm", "g1"]), remote("g1", ["web"])], WITHOUT_N3);
  const { faults, outages } = summary();
  assert.deepEqual(
    [faults.map((one) => one.sort()), outages],
    [[["node-lost g1", "node-lost n3"]], ["web 99-110 unplanned"]],
  );
});

test("the services of a guest go down with its machine", () => {
  const { perform, summary } = witnessed(member(1, ["vm", "g1"]), remote("g1", ["web"]));
  perform(90, "vm", "start");
  perform(100, "vm", "monitor", 7);
  assert.deepEqual(summary(), {
    faults: [["operation-failed n1"]],
    outages: ["web 90-0 unplanned", "vm 90-0 unplanned"],
  });
});

test("alerts tell when a remote node connects, is lost or leaves, but not when its connection moves", () => {
  const alerts = new RemoteNodeAlerts();
  const [moving, left] = ["member", "down"].map((expected) => `in_ccm="false" node_fenced="0" expected="${expected}"`);
  const seen = [OFF, ATTACHED, moving, ATTACHED, LOST, OFF, ATTACHED, left].map((state) =>
    alerts
      .changes(remoteCib({ states: [remote("r1", [], state)] }))
      .map((one) => ("state" in one ? (one.cause ?? one.state) : ""))
      .join(),
  );
  assert.deepEqual(seen, ["", "member", "", "", "silent", "", "member", "left"]);
});

test("an outage counts from the last sign of life, also without an owner, and if the fence is read with the loss", () => {
  const heard = 'systole-lost="true" systole-heard="20000"';
  for (const state of ['in_ccm="false" expected="member"', OFF]) {
    const { show, perform, summary } = witnessed(member(1, ["r1"]), remote("r1", ["web"]));
    show(100, [member(1), remote("r1", [], `${state} ${heard}`)]);
    perform(103, "web", "start");
    assert.deepEqual(summary(), { faults: [["node-lost r1"]], outages: ["web 20-103 unplanned"] });
  }
});

test("an alert tells of a node that is lost while it has no owner", () => {
  const alerts = new RemoteNodeAlerts();
  alerts.changes(remoteCib());
  const lost = remote("r1", [], 'in_ccm="false" expected="member" systole-lost="true"');
  assert.deepEqual(
    alerts.changes(remoteCib({ states: [lost] })).map((alert) => "cause" in alert && alert.cause),
    ["silent"],
  );
});
