// Tests storage fencing: which nodes are unfenced and when, and that nothing runs twice, or on a node that was cut off
// and has not rebooted.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running. `doubles` lists each start of web while it ran on another
// node. A device in the mode "cuts" does storage fencing, and `letIn` has the nodes that it has unfenced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CUT_OFF, nodeRecord } from "../../../runtime/model/records/node-records.ts";
import { INSIST_MS, StatusWriter } from "../../../runtime/services/controller/status/status-writer.ts";
import { ALIVE_AFTER_MS, Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;

function configuration(more: string): string {
  const scsi = `<primitive id="scsi" class="stonith" type="fence_scsi"><meta_attributes id="scsi-m"><nvpair id="scsi-p" name="provides" value="unfencing"/></meta_attributes></primitive>`;
  const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
  return `<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="true"/></cluster_property_set></crm_config><nodes/><resources>${scsi}${more}${web}</resources><constraints><rsc_location id="l" rsc="web" node="n2" score="50"/></constraints>`;
}

/** Nodes that run `web` on n2, settled. */
function running(more = "", ids = [1, 2, 3]): Cluster {
  const cluster = new Cluster(ids.length, configuration(more));
  cluster.devices.set("scsi", "cuts");
  cluster.start(...ids);
  cluster.view(ids);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  return cluster;
}

const unfencings = (cluster: Cluster, sinceMs = 0): string[] =>
  cluster.lines.filter(({ atMs, text }) => atMs >= sinceMs && text.includes(" lets in ")).map(({ text }) => text);

test("each node unfences itself once, before anything starts there", () => {
  const cluster = running();
  assert.deepEqual(unfencings(cluster).sort(), ["n1 lets in n1", "n2 lets in n2", "n3 lets in n3"]);
  const startedMs = cluster.whenDone({ action: "start", resource: "web", node: "n2" }) ?? Number.NaN;
  assert.ok((cluster.whenDone({ action: "let-in", node: "n2", by: "n2" }) ?? Number.NaN) < startedMs);
  assert.match(cluster.xml(1), /name="#digests-all" value="scsi:fence_scsi:[0-9a-f]{32},"/);
  cluster.run(60_000);
  assert.equal(unfencings(cluster).length, 3);
});

test("a node that hung and was cut off exits when it is reachable again, and runs nothing before a reboot", () => {
  const cluster = running();
  cluster.silence(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  assert.ok(cluster.whenDone({ action: "cut-off", node: "n2" }) !== undefined);
  assert.equal(cluster.where("web").length, 2, "it runs on, without its storage");
  cluster.wake(2);
  cluster.view([1, 2, 3]);
  cluster.run(2 * ALIVE_AFTER_MS + 200);
  assert.match(cluster.node(2).exit?.text ?? "", /scsi has cut n2 off from its storage. Reboot n2/);
  assert.equal(cluster.where("web").length, 1);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  const again = cluster.nowMs;
  cluster.start(2);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(unfencings(cluster, again), [], "the same boot is not let in");
  assert.match(cluster.node(2).exit?.text ?? "", /Reboot n2/);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  const rebooted = cluster.nowMs;
  cluster.boot(2);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(unfencings(cluster, rebooted), ["n2 lets in n2"]);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.doesNotMatch(cluster.xml(1), /systole-cut-off/);
});

test("if the coordinator that cut a node off is gone when that node returns, the next coordinator terminates it", () => {
  const cluster = running();
  cluster.silence(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  assert.ok(!cluster.letIn.has("n2"));
  cluster.silence(1);
  cluster.wake(2);
  cluster.view([2, 3]);
  cluster.run(2 * SETTLE_MS);
  assert.match(cluster.node(2).exit?.text ?? "", /Reboot n2/);
  assert.ok(!cluster.letIn.has("n2"));
});

test("a member that is cut off must exit before its services start elsewhere; the device stays trusted", () => {
  for (const victim of [2, 1]) {
    const cluster = running();
    const request = { request: "fence", node: `n${victim}`, action: "reboot", who: "root" } as const;
    cluster.input(3, { type: "request", request: { id: "f", ...request } });
    cluster.run(2 * SETTLE_MS, () => cluster.node(victim).exit !== undefined);
    assert.match(cluster.node(victim).exit?.text ?? "", /scsi has cut n\d off from its storage/);
    cluster.view([1, 2, 3].filter((id) => id !== victim));
    cluster.run(SETTLE_MS);
    assert.deepEqual(cluster.doubles, []);
    assert.equal(cluster.where("web").length, 1);
    assert.ok(!cluster.letIn.has(`n${victim}`), "a reboot does not let it in again");
    assert.match(cluster.xml(3), /name="systole-cut-off"/);
    const [problem, ...others] = cluster.node(3).machine.fencingProblems;
    assert.match(problem ?? "", /Reboot n\d, and start the node\.$/);
    assert.deepEqual(others, [], "the device is believed on");
  }
});

test("an additional power switch is used first, and its confirmation makes a manual reboot unnecessary", () => {
  const cluster = running(`<primitive id="zpower" class="stonith" type="systole:dummy"/>`);
  cluster.silence(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  assert.equal(cluster.whenDone({ action: "cut-off", node: "n2" }), undefined);
  assert.ok(cluster.whenDone({ action: "power-off", node: "n2" }) !== undefined);
  assert.doesNotMatch(cluster.xml(1), /systole-cut-off/);
});

test("a restarted node that becomes coordinator during its own fence does not unfence itself", () => {
  const cluster = running();
  // The fence reaches the storage, but its coordinator never learns of that.
  cluster.devices.set("scsi", "hangs");
  cluster.silence(2);
  cluster.start(2);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  cluster.letIn.delete("n2");
  // Now n3 restarts, too, so n2 has been a member for longest when n1 is lost.
  cluster.kill(3);
  cluster.view([1, 2]);
  cluster.run(100);
  cluster.boot(3);
  cluster.view([1, 2, 3]);
  cluster.run(100);
  const sinceMs = cluster.nowMs;
  cluster.devices.set("scsi", "cuts");
  cluster.silence(1);
  cluster.view([2, 3]);
  cluster.run(SETTLE_MS);
  assert.ok(cluster.whenEvent({ code: "primary", node: "n2" }, sinceMs), "n2 coordinates");
  assert.equal(cluster.whenDone({ action: "let-in", node: "n2" }, sinceMs), undefined);
});

for (const victim of ["lost", "a member"] as const) {
  test(`the coordinator is lost before the cut-off of a node that is ${victim} is committed: no recovery without the record`, () => {
    const cluster = running("", [1, 2, 3, 4, 5]);
    // From the cut on, the record does not reach the other nodes.
    const deliver = cluster.input.bind(cluster);
    cluster.input = (id, input) => {
      const isCut = !cluster.letIn.has("n2") && cluster.node(1).up;
      if (isCut && input.type === "message" && JSON.stringify(input.message).includes("systole-cut-off")) return;
      deliver(id, input);
    };
    if (victim === "lost") {
      cluster.silence(2);
      cluster.view([1, 3, 4, 5]);
    } else {
      const request = { id: "f", request: "fence", node: "n2", action: "reboot", who: "root" } as const;
      cluster.input(3, { type: "request", request });
    }
    const sinceMs = cluster.nowMs;
    cluster.run(2 * SETTLE_MS, () => cluster.whenEvent({ code: "fenced", node: "n2" }) !== undefined);
    cluster.run(200);
    assert.ok(!cluster.letIn.has("n2"));
    assert.doesNotMatch(cluster.xml(3), /systole-cut-off/);
    assert.equal(cluster.whenDone({ action: "start", resource: "web" }, sinceMs), undefined);
    cluster.kill(1);
    cluster.view([3, 4, 5]);
    cluster.run(3 * SETTLE_MS);
    assert.ok(cluster.whenDone({ action: "start", resource: "web" }, sinceMs) !== undefined);
    assert.ok(nodeRecord(cluster.node(3).machine.cib, "2", CUT_OFF) !== undefined);
  });
}

test("a node that returns with a deleted service is unfenced, although the first attempt has failed", () => {
  const cluster = running(`<primitive id="other" class="ocf" provider="systole" type="dummy"/>`);
  const deletion = (name: string, id: string, section: string) =>
    ({ edit: "delete", path: [{ name: "configuration" }, { name: section }, { name, id }] }) as const;

  cluster.input(2, { type: "attribute", name: "maintenance", value: "true" });
  cluster.run(100);
  cluster.input(2, { type: "shutdown" });
  cluster.run(SETTLE_MS);
  cluster.view([1, 3], "left");
  cluster.run(SETTLE_MS);

  const edits = [deletion("rsc_location", "l", "constraints"), deletion("primitive", "web", "resources")];
  cluster.input(1, { type: "change", request: { id: "c", edits, who: "root", why: "" } });
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);

  const returnMs = cluster.nowMs;
  cluster.devices.set("scsi", "hangs");
  cluster.start(2);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  cluster.devices.set("scsi", "cuts");
  cluster.run(120_000);

  assert.ok(cluster.whenEvent({ code: "fence-failed", node: "n2" }, returnMs));
  assert.deepEqual(cluster.where("web"), []);
  assert.ok(cluster.whenEvent({ code: "switched-on", node: "n2" }, returnMs));
});

for (const remedy of ["the record is accepted", "the node has rebooted"]) {
  test(`if the record of a cut-off is refused, the recovery waits until ${remedy}`, (t) => {
    const cluster = running();
    const { flush } = StatusWriter.prototype;
    // Replace each status write that has the record with an invalid edit, so that the write is refused.
    const refusal = t.mock.method(
      StatusWriter.prototype,
      "flush",
      function (this: StatusWriter, nowMs: number, expected: number) {
        const request = flush.call(this, nowMs, expected);
        const isMark = request?.edits.some(
          (edit) => edit.edit === "set" && JSON.stringify(edit).includes("systole-cut-off"),
        );
        return request && isMark ? { ...request, edits: [{ edit: "delete", path: [] }] } : request;
      },
    );

    const sinceMs = cluster.nowMs;
    const isRecovered = () => cluster.whenDone({ action: "start", resource: "web" }, sinceMs) !== undefined;
    cluster.kill(2);
    cluster.view([1, 3]);
    cluster.run(3 * INSIST_MS);
    assert.ok(cluster.whenEvent({ code: "status-lost" }));
    assert.ok(!isRecovered());

    if (remedy === "the record is accepted") refusal.mock.restore();
    else {
      cluster.boot(2);
      cluster.view([1, 2, 3]);
    }
    cluster.run(3 * INSIST_MS);
    assert.ok(isRecovered());
    assert.equal(nodeRecord(cluster.node(3).machine.cib, "2", CUT_OFF) !== undefined, !cluster.node(2).up);
  });
}
