// Whole plans in which a change meets something that cannot move: an unmanaged resource, a failed stop, or a lost
// quorum.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts. Every plan must also pass the verifier.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../golden/scheduler/cib-text.ts";

/** `lines` are separated by semicolons. */
function planOf(lines: string) {
  const cib = cibFromLines(lines.replaceAll(";", "\n"));
  const plan = schedule(cib, { nowEpochSeconds: 2_000_000, md5Hex, skipProbes: true, explain: true });
  assert.deepEqual(
    plan.problems.filter(({ code }) => code === "plan-unsafe"),
    [],
  );
  return plan;
}

function changesOf(lines: string): string[] {
  const actions = planOf(lines).graph.synapses.map(({ action }) => action);
  return actions
    .filter(({ kind, operation }) => kind === "resource" && !["monitor", "cancel"].includes(operation))
    .map(({ operation, primitive, node }) => `${operation} ${primitive?.id} ${node}`)
    .sort();
}

const UNFENCED = "property stonith-enabled=false; resource-default resource-stickiness=100";
const FENCED = "primitive power stonith:fence_dummy; ran power start n1 0";
/** A partition without quorum, under no-quorum-policy=freeze. */
const FROZEN = `${FENCED}; cib have-quorum=0; property no-quorum-policy=freeze`;
const DATABASE =
  "primitive db; clone dbs of db promotable=true; score master-db n1 5; ran db promote n1 0; ran db start n2 0";
const MACHINE =
  "primitive vm allow-migrate=true resource-stickiness=100; order fss then vm; colocate vm with fss INFINITY; ran vm start n1 0";

/**
 * Two interleaved clones on n1 and n2: the file system fs, on top of lvm. `settings` are meta attributes of fs's clone.
 */
function storage(settings = ""): string {
  return `primitive lvm; clone lvms of lvm interleave=true; primitive fs; clone fss of fs interleave=true ${settings}
    order lvms then fss; colocate fss with lvms INFINITY
    ran lvm start n1 0; ran fs start n1 0; ran lvm start n2 0; ran fs start n2 0`;
}

for (const setting of ["is-managed=false", "maintenance=true"]) {
  test(`nothing stops beneath an interleaved clone with ${setting}`, () => {
    assert.deepEqual(changesOf(`nodes n2; node n1 standby; ${UNFENCED}; ${storage(setting)}`), []);
  });
}

test("a machine migrates away from storage whose lower layer has failed to stop", () => {
  assert.deepEqual(changesOf(`nodes n1 n2; ${UNFENCED}; ${storage()}; ${MACHINE}; ran lvm stop n1 1`), [
    "migrate_from vm n2",
    "migrate_to vm n1",
    "stop fs n1",
    "stop vm n1",
  ]);
});

test("a start leaves room for an unmanaged resource of lower priority, and takes a free node", () => {
  const changes = changesOf(`node n1 utilization cpu=4; node n2 utilization cpu=4; ${UNFENCED}
    property placement-strategy=utilization
    primitive new priority=10 utilization cpu=4
    primitive old is-managed=false utilization cpu=4; ran old start n1 0`);

  assert.deepEqual(changes, ["start new n2"]);
});

test("a resource avoids the node on which a member of its rival group is blocked", () => {
  const changes = changesOf(`nodes n1 n2 n3; ${UNFENCED}
    primitive ip; primitive web; group g of ip web; location g on n1 -INFINITY
    ran ip start n1 0; ran web stop n1 1
    primitive db; location db on n1 50; colocate db with g -INFINITY`);

  assert.deepEqual(changes, ["start db n2"]);
});

test("under freeze, the primary stays although another copy has a better score", () => {
  assert.deepEqual(changesOf(`nodes n1 n2; ${FROZEN}; ${DATABASE}; score master-db n2 1000`), []);
});

test("under freeze, a failed primary is promoted again beside a node that cannot be fenced", () => {
  assert.deepEqual(changesOf(`nodes n1; node n2 unclean; ${FROZEN}; ${DATABASE}; ran db monitor n1 9 10`), [
    "demote db n1",
    "promote db n1",
    "start db n1",
    "stop db n1",
  ]);
});

test("under freeze, a failed copy is recovered on a better node beside one that cannot be fenced", () => {
  const changes = changesOf(`nodes n1 n2; node n3 unclean; ${FROZEN}; primitive web; clone webs of web clone-max=2
    location webs on n1 50; ran web start n2 0; ran web start n3 0; ran web monitor n2 1 10`);

  assert.deepEqual(changes, ["start web n1", "stop web n2"]);
});

test("under freeze, a machine does not leave for a node whose storage cannot start", () => {
  assert.deepEqual(changesOf(`nodes n1 n2 n3; ${FROZEN}; ${storage()}; ${MACHINE}; location vm on n3 500`), []);
});

test("under freeze, nothing moves for the sake of balance while a node is out of reach", () => {
  assert.deepEqual(changesOf(`nodes n1 n2; node n3 unclean; ${FROZEN}; primitive web; ran web start n1 0`), []);
});

test("under freeze, storage is not restarted while a machine on it is out of reach", () => {
  const lines = `nodes n2; node n1 unclean; ${FROZEN}; ${storage()}; ${MACHINE}; ran lvm monitor n2 1 10`;

  assert.deepEqual(changesOf(lines), []);
});

test("the notification of a stop by fencing says so", () => {
  const { graph } = planOf(`nodes n1; node n2 unclean; ${FENCED}; ${storage("notify=true")}`);

  const keys = graph.synapses.flatMap(({ action }) => action.attributes["CRM_meta_notify_key_operation"] ?? []);
  assert.deepEqual(keys, ["stop", "stonith"]);
});

test("under freeze, a resource moves within the partition although a lost node has never reported on it", () => {
  const lines = `nodes n1; node n2 standby; node n3 unclean; ${FROZEN}; primitive web; ran web start n2 0`;

  assert.deepEqual(changesOf(lines), ["start web n1", "stop web n2"]);
});

test("a resource restarts with the bundle that it is ordered after, although that runs on another node", () => {
  const changes = changesOf(`nodes n1 n2; ${UNFENCED}; bundle apps image=app replicas=1; primitive web
    order apps then web; location apps on n2 50; ran web start n1 0`);

  assert.deepEqual(changes, ["start apps-docker-0 n2", "start web n1", "stop web n1"]);
});

test("a migration is not resumed from a node that is to be fenced", () => {
  const changes = changesOf(`nodes n1 n2; primitive power stonith:fence_dummy; ran power start n2 0
    primitive vm allow-migrate=true requires=quorum; ran vm start n1 0; ran vm monitor n2 7
    ran vm migrate_to n1 0 migrate_source=n1 migrate_target=n2
    primitive db; ran db start n1 0; ran db stop n1 1`);

  assert.deepEqual(changes, ["start db n2", "start vm n2", "stop vm n2"]);
});

test("a second history of a copy is stopped beneath a running dependent", () => {
  const changes = changesOf(`nodes n1 n2; ${UNFENCED}; ${storage()}; ran lvm:5 start n1 0`);

  assert.match(changes.join(), /^stop lvm(:5)? n1$/);
});
