// Tests the sandboxed `pdu` fence device against Net-SNMP's daemon with the outlet tables of three vendors. The
// simulator's power state is the oracle.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { DeviceOutcome } from "../../runtime/services/calls.ts";
import { freePort } from "../free-port.ts";
import { requires } from "../lab/requires.ts";
import { ADDRESS, FenceHarness, reasonOf } from "./fence-harness.ts";

const MODELS = ["apc", "eaton", "raritan"] as const;
const PASSWORDS = { password: "authsecret", privacyPassword: "privsecret" };
const LOGINS = {
  "version 1": { community: "private" },
  "version 2c": { community: "private", version: "2c" },
  "MD5 and DES": { username: "md5des", ...PASSWORDS, authProtocol: "md5", privacyProtocol: "des" },
  "SHA-1 and AES": { username: "shaaes", ...PASSWORDS },
  "SHA-256 and AES": { username: "sha256aes", ...PASSWORDS, authProtocol: "sha256" },
  "SHA-1 alone": { username: "shaonly", password: PASSWORDS.password },
} as const;

const READINGS = {
  on: { outcome: "power", power: "on" },
  off: { outcome: "power", power: "off", timing: { settleMs: 2_000, minOffMs: 5_000 } },
} as const;

for (const model of MODELS) {
  const skip = requires("../shared/lab", { snmpd: "snmpd", python3: "python3" });
  describe(`pdu with a power switch of ${model}`, { skip }, () => {
    const harness = new FenceHarness("pdu-sim");
    let port = 0;
    const call = async (
      wanted: Parameters<FenceHarness["call"]>[0],
      target: string,
      login: Readonly<Record<string, string>> = LOGINS["version 1"],
    ): Promise<DeviceOutcome> =>
      await harness.call(
        wanted,
        "systole:pdu",
        { address: ADDRESS, port: `${port}`, answerTimeout: "60s", ...login },
        target,
      );
    const outlets = () => [1, 2, 3, 4].map((outlet) => harness.device("outlet", `${outlet}`)).join(" ");

    before(async () => {
      port = await freePort();
      harness.device("start", "--model", model, "--port", `${port}`, "--outlets", "4");
    });
    after(() => harness.close());

    test("reads and switches the right outlet, with each login", async () => {
      for (const [name, login] of Object.entries(LOGINS)) {
        for (const want of ["off", "off", "on", "on"] as const) {
          assert.deepEqual(await call(want, "3", login), { outcome: "done" }, `${want} with ${name}`);
          assert.equal(outlets(), `on on ${want} on`, name);
          assert.deepEqual(await call("power", "3", login), READINGS[want], name);
        }
      }
      assert.deepEqual(await call("check", "3"), { outcome: "done" });
    });

    test("a node with two supplies is off when both are", async () => {
      await call("off", "4");
      assert.deepEqual(await call("power", "2,4"), READINGS.on);
      await call("off", "2,4");
      assert.equal(outlets(), "on off on off");
      assert.deepEqual(await call("power", "2,4"), READINGS.off);
      await call("on", "2,4");
      assert.equal(outlets(), "on on on on");
    });

    test("errors are reported, and nothing is switched", async () => {
      const quick = { answerTimeout: "20ms" };
      const wrong = [
        ["9", {}, /has no outlet "9"\. It has: 1/],
        ["3", { community: "public" }, /refuses to switch outlet 3\. Give the community write access/],
        ["3", { community: "other", ...quick }, /does not answer.*community/],
        ["3", { community: "", ...LOGINS["SHA-1 and AES"] }, /either username and password/],
      ] as const;
      for (const [target, login, message] of wrong)
        assert.match(reasonOf(await call("off", target, { ...LOGINS["version 1"], ...login })), message);
      const user = LOGINS["SHA-1 and AES"];
      for (const [login, message] of [
        [{ username: "nobody" }, /has no SNMP user "nobody"/],
        [{ password: "wrongsecret" }, /refuses the password of "shaaes"/],
        [{ privacyPassword: "wrongsecret", ...quick }, /cannot decrypt|does not answer/],
        [{ password: "short" }, /at least 8 characters/],
      ] as const)
        assert.match(reasonOf(await call("off", "3", { ...user, ...login })), message);
      harness.device("fault", "fail");
      assert.match(reasonOf(await call("off", "3")), /refuses to switch outlet 3|did not switch outlet 3/);
      assert.equal(outlets(), "on on on on");
      harness.device("fault", "ignore");
      await call("off", "3");
      assert.deepEqual(await call("power", "3"), READINGS.on);
      harness.device("fault", "none");
    });

    if (model !== "eaton") {
      test("an outlet has a name", async () => {
        assert.deepEqual(await call("off", "outlet2"), { outcome: "done" });
        assert.equal(outlets(), "on off on on");
        await call("on", "outlet2");
        assert.match(reasonOf(await call("off", "shelf")), /no outlet "shelf".*1 \(outlet1\), 2 \(outlet2\)/);
      });
    }
  });
}
