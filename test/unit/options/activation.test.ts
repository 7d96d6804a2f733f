// Tests that a setting which an earlier release ignored stays dormant after the upgrade, until it is set again.
// The properties in FORMED mark a CIB as that of an existing cluster, as opposed to a file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import type { LogSnapshot } from "../../../runtime/kernel/messages.ts";
import { lastWritten } from "../../../runtime/model/cib/moment.ts";
import { type Properties, propertiesOf } from "../../../runtime/model/cib/properties.ts";
import { propertyEdits } from "../../../runtime/model/edits/cluster.ts";
import { type EditResult, plan } from "../../../runtime/model/edits/plan.ts";
import { dormantSetting } from "../../../runtime/model/records/activation.ts";
import { restoredSnapshot } from "../../../runtime/model/restore.ts";
import { guardChange } from "../../../runtime/services/guard.ts";
import { statusWithProblems } from "../advice/examined.ts";
import { type Parts, POWER } from "./configuration.ts";
import { cibOf, FORMED, Machines } from "./machines.ts";

const read = (cib: Element) => propertiesOf(cib, lastWritten(cib));

function replacement(parts: Parts): EditResult {
  const element = childNamed(cibOf(parts), "configuration") ?? assert.fail("no configuration");
  return plan([{ edit: "replace-configuration", element }], "");
}

/** The CIB that the coordinator commits. */
function changed(previous: Element, result: EditResult): Element {
  assert.ok("edits" in result, JSON.stringify(result));
  const edited = applyEdits(previous, result.edits);
  assert.ok(edited.ok);
  const request = { id: "id", edits: result.edits, who: "test", why: "" };
  const admitted = guardChange({ nodes: [] }, { request, from: 1, previous, next: edited.cib, epochMs: 1 });
  assert.ok(!("code" in admitted), JSON.stringify(admitted));
  return admitted;
}

/** Settings that an earlier release ignored: the name, a value, and a check of whether it is in effect. */
const LATE: readonly (readonly [string, string, (properties: Properties) => boolean])[] = [
  ["shutdown-lock", "true", ({ shutdownLock }) => shutdownLock],
  ["stonith-watchdog-timeout", "20s", ({ watchdogsFence }) => watchdogsFence],
  ["fencing-watchdog-timeout", "-1", ({ watchdogsFence }) => watchdogsFence],
  ["stonith-action", "Off", ({ fencingAction }) => fencingAction === "off"],
  ["fencing-action", "poweroff", ({ fencingAction }) => fencingAction === "off"],
  ["placement-strategy", "Balanced", ({ placement }) => placement === "balanced"],
  ["enable-acl", "true", ({ aclsEnforced }) => aclsEnforced],
  ["stop-removed-actions", "false", ({ cancelRemoved }) => !cancelRemoved],
];

for (const [name, value, isInEffect] of LATE) {
  test(`${name}=${value} is dormant only where an earlier release has stored it`, () => {
    const file = { properties: { [name]: value }, devices: "" };
    const stored = cibOf({ ...file, properties: { ...FORMED, ...file.properties } });
    const command = `systole property set ${name} ${value}`;
    const stateOf = (cib: Element) => {
      const isReported = statusWithProblems(cib).problems.some((text) => text.includes(command));
      assert.notEqual(isInEffect(read(cib)), isReported);
      return isReported ? "dormant" : "active";
    };

    assert.equal(stateOf(cibOf(file)), "active", "a file");
    assert.equal(stateOf(stored), "dormant", "the upgrade");
    assert.equal(stateOf(changed(stored, replacement(file))), "dormant", "the same file again");
    assert.equal(stateOf(changed(stored, propertyEdits(stored, "batch-limit", "3"))), "dormant", "another change");
    assert.equal(stateOf(changed(cibOf({ properties: FORMED }), replacement(file))), "active", "a migration");

    const active = changed(stored, propertyEdits(stored, name, value));
    assert.equal(stateOf(active), "active", "the command");
    assert.equal(stateOf(changed(active, replacement(file))), "active", "the same file after the command");
    const deleted = changed(active, propertyEdits(active, name, undefined));
    assert.doesNotMatch(JSON.stringify(deleted), new RegExp(name));
  });
}

test("A watchdog timeout that had an effect beside a device or have-watchdog is not dormant", () => {
  const properties = { ...FORMED, "stonith-watchdog-timeout": "20s" };
  const withDevice = cibOf({ properties, devices: POWER });
  const withFlag = cibOf({ properties: { ...properties, "have-watchdog": "true" }, devices: "" });
  const withoutDevice = changed(withDevice, replacement({ properties, devices: "" }));
  for (const cib of [withDevice, withFlag, withoutDevice]) assert.equal(read(cib).watchdogsFence, true);
});

test("After the upgrade, the watchdog property arms the watchdogs as before, and starts nothing until it is set again", async () => {
  const cluster = await Machines.start({ properties: { ...FORMED, "stonith-watchdog-timeout": "20s" }, devices: "" });
  assert.deepEqual([cluster.armed.length, cluster.hosts], [3, []]);

  await cluster.change(propertyEdits(cluster.cib, "stonith-watchdog-timeout", "20s"));
  assert.equal(cluster.hosts.length, 1);
});

test("A restored setting is as active as it was in the backup", () => {
  const dormant = cibOf({ properties: { ...FORMED, "shutdown-lock": "true" } });
  const active = changed(dormant, propertyEdits(dormant, "shutdown-lock", "true"));
  const snapshotOf = (cib: Element, index: number): LogSnapshot => {
    const primaries = { primaryNumber: 1, adoptedPrimary: 1, promisedPrimary: 1, promisedMembers: [] };
    return { cib, position: { ...primaries, index, intact: true, empty: false }, recentRequests: [], history: [] };
  };

  for (const backup of [dormant, active]) {
    for (const present of [undefined, snapshotOf(dormant, 9), snapshotOf(active, 9)]) {
      const { cib } = restoredSnapshot(snapshotOf(backup, 1), present);
      assert.equal(dormantSetting(cib, "shutdown-lock", "true") !== undefined, backup === dormant);
    }
  }
});
