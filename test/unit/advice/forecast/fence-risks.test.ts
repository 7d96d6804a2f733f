// The warnings about outages that fencing does not cover, and about delays and timeouts that are too short.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fencingRisksOf } from "../../../../runtime/advice/forecast/fencing-readiness.ts";
import { device, lossOf, type Setup, settledCluster, snapshotOf } from "./fixtures.ts";

/** A fence device whose id and type are both `type`. */
const driver = (type: string, parameters = {}) => device(type, parameters).replace("dummy", type);

/** The codes of the warnings about the loss of n2. Asserts that what-if and doctor have the same warnings. */
function risksOf(setup: Omit<Setup, "resources">): string {
  const snapshot = snapshotOf(settledCluster({ resources: "", ...setup }));

  const { warnings } = lossOf(snapshot, "n2");
  assert.deepEqual(fencingRisksOf(snapshot.report), warnings);
  return warnings.map(({ code }) => code).join(" ");
}

test("the loss of a host or zone is covered only by a level that does not fail with it", () => {
  const sections =
    '<fencing-topology><fencing-level id="l" target="n2" index="1" devices="proxmox,pdu"/></fencing-topology>';

  assert.equal(risksOf({ devices: driver("ec2") }), "zone-not-covered");
  assert.equal(risksOf({ devices: driver("vcenter") + driver("libvirt") }), "host-not-covered");
  assert.equal(risksOf({ devices: driver("proxmox") + driver("ipmi") }), "bmc-only");
  assert.equal(risksOf({ devices: driver("proxmox") + driver("pdu") }), "");
  assert.equal(risksOf({ devices: driver("proxmox") + driver("pdu"), sections }), "host-not-covered");
});

test("a configured head start must cover the switch", () => {
  const pair = (parameters: object, properties = {}) => ({
    count: 2,
    devices: driver("pdu", { pcmk_switch_time: "30s", ...parameters }),
    properties,
  });

  for (const parameters of [{}, { pcmk_delay_base: "n1:31s" }, { pcmk_delay_base: "n1:5s", pcmk_switch_time: "3s" }])
    assert.equal(risksOf(pair(parameters)), "");
  for (const parameters of [{ pcmk_delay_base: "n1:15s" }, { pcmk_delay_base: "60s" }, { pcmk_delay_max: "40s" }])
    assert.equal(risksOf(pair(parameters)), "short-head-start");
  assert.equal(risksOf(pair({}, { "priority-fencing-delay": "15s" })), "short-head-start");
  assert.equal(risksOf({ ...pair({ pcmk_delay_base: "1s" }), count: 3 }), "");
});

test("a configured timeout must cover the switch", () => {
  const devices = driver("pdu", { pcmk_switch_time: "30s", pcmk_off_timeout: "20s" });
  assert.equal(risksOf({ devices }), "short-fence-timeout");
});
