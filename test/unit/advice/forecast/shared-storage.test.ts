// Predictions for fencing that depends on storage: a shared disk for watchdogs, and registrations.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Snapshot } from "../../../../runtime/advice/forecast/predict.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { promiseEdits } from "../../../../runtime/model/watchdog.ts";
import { attributeEdit } from "../../../../runtime/services/attributes/edits.ts";
import { device, lossOf, service, settledCluster, snapshotOf } from "./fixtures.ts";

type Reading = { readonly power: "on" | "off" } | { readonly problem: string };

const ON = { power: "on" } as const;

function edited(snapshot: Snapshot, edits: readonly CibEdit[]): Snapshot {
  const result = applyEdits(snapshot.report.cib, edits);
  assert.ok(result.ok);
  return { ...snapshot, report: { ...snapshot.report, cib: result.cib } };
}

/**
 * The code of the prediction for the fence of n2, if the readings of n1 and of n2 (each by the other node) are these.
 */
function outlook(snapshot: Snapshot, ofN1: Reading, ofN2: Reading): string {
  const node = (name: string, from: string, reading: Reading) => ({
    name,
    devices: [{ id: "disk", type: "", readings: [{ from, tookMs: 1, ...reading }] }],
  });
  const board = { nodes: [node("n1", "n2", ofN1), node("n2", "n1", ofN2)], readers: ["n1", "n2"], silent: [] };
  return lossOf({ ...snapshot, board }, "n2").fencing.code;
}

test("a watchdog does not fence if the survivor cannot read the shared disk", () => {
  const devices = '<primitive id="disk" class="stonith" type="systole:watchdog"/>';
  const unarmed = snapshotOf(settledCluster({ count: 2, resources: service("web"), devices }));
  const snapshot = edited(unarmed, promiseEdits(unarmed.report.cib, "2", { totalMs: 15_000, disk: "/dev/shared" }));
  const missing = { problem: "It cannot be opened." };

  assert.equal(outlook(snapshot, ON, ON), "ready");
  assert.equal(outlook(snapshot, missing, ON), "ready");
  assert.equal(outlook(snapshot, ON, missing), "device-failing");
});

test("a survivor that has lost its registration cuts nobody off", () => {
  const devices = device("disk", {}, { provides: "unfencing" }).replace("systole:dummy", "fence_scsi");
  const settled = snapshotOf(settledCluster({ count: 2, resources: service("web"), devices }));
  const snapshot = edited(settled, [attributeEdit(settled.report.cib, "1", "#node-unfenced", "1") ?? assert.fail()]);

  assert.equal(outlook(snapshot, ON, ON), "ready");
  assert.equal(outlook(snapshot, { power: "off" }, ON), "device-failing");
});
