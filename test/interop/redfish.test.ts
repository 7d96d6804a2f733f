// Tests the sandboxed `redfish` fence device against a Python BMC over real TLS. The simulator's power state is the
// oracle.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { after, before, describe, test } from "node:test";
import type { DeviceOutcome } from "../../runtime/services/calls.ts";
import { freePort } from "../free-port.ts";
import { requires } from "../lab/requires.ts";
import { ADDRESS, FenceHarness, reasonOf } from "./fence-harness.ts";

describe("redfish with a third-party BMC", {
  skip: requires("../shared/lab", { python3: "python3", openssl: "openssl" }),
}, () => {
  const harness = new FenceHarness("redfish-sim");
  let port = 0;
  let certificate = "";

  const call = async (wanted: Parameters<FenceHarness["call"]>[0], changes = {}): Promise<DeviceOutcome> => {
    const fingerprints = new X509Certificate(certificate).fingerprint256;
    const account = { port: `${port}`, username: "admin", password: "secret", answerTimeout: "60s" };
    return await harness.call(wanted, "systole:redfish", { addresses: ADDRESS, ...account, fingerprints, ...changes });
  };

  before(async () => {
    port = await freePort();
    harness.device("start", "--port", `${port}`);
    certificate = harness.certificate();
  });
  after(() => harness.close());

  test("reads and switches power, even if the BMC refuses a redundant reset", async () => {
    for (const fault of ["none", "conflict"]) {
      harness.device("fault", fault);
      for (const want of ["off", "off", "on", "on"] as const) {
        assert.deepEqual(await call(want), { outcome: "done" }, `${want} with ${fault}`);
        assert.equal(harness.device("power"), want);
        assert.deepEqual(await call("power"), { outcome: "power", power: want });
      }
    }
    assert.deepEqual(await call("check"), { outcome: "done" });
  });

  test("trusts only the configured certificate", async () => {
    assert.deepEqual(await call("power", { fingerprints: "", ca: certificate }), { outcome: "power", power: "on" });
    assert.match(reasonOf(await call("power", { fingerprints: "" })), /fingerprints/);
    assert.match(reasonOf(await call("power", { fingerprints: "AB:CD" })), /does not match the pinned fingerprint/);
  });

  test("reports errors, and switches nothing", async () => {
    assert.match(reasonOf(await call("off", { password: "other" })), /refuses the user "admin" or its password/);
    for (const [fault, message] of [
      ["fail", /answered 500/],
      ["http:503", /busy or starting/],
      ["badjson", /not Redfish/],
      ["close", /cannot be reached/],
    ] as const) {
      harness.device("fault", fault);
      assert.match(reasonOf(await call("off")), message, fault);
      assert.equal(harness.device("power"), "on", fault);
    }
    harness.device("fault", "ignore");
    await call("off");
    assert.deepEqual(await call("power"), { outcome: "power", power: "on" });
    harness.device("fault", "none");
  });
});
