// Tests the sandboxed `ipmi` fence device against two third-party BMCs: OpenIPMI's simulator, and one in Python that
// also duplicates and delays datagrams. The simulator's power state is the oracle. Also runs fence_ipmilan as a device.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { createFakeWorld } from "systole/sdk/testing";
import ipmi from "../../plugins/fence/ipmi/mod.ts";
import type { DeviceOutcome } from "../../runtime/services/calls.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { requires } from "../lab/requires.ts";
import { realUdp } from "../real-udp.ts";
import { ADDRESS, FenceHarness, reasonOf } from "./fence-harness.ts";

/** The timeout where a response is expected: a simulator may wait seconds for a core. */
const PATIENT_MS = 60_000;
/** The timeout where no response is expected. */
const IMPATIENT = { answerTimeout: "50ms" };

const ENGINES = [
  { engine: "openipmi", needs: { ipmi_sim: "openipmi" }, suites: ["auto", "3"] },
  { engine: "py", needs: { python3: "python3" }, suites: ["auto", "3", "17"] },
] as const;

for (const { engine, needs, suites } of ENGINES) {
  describe(`ipmi with a BMC of ${engine}`, { skip: requires("../shared/lab", needs) }, () => {
    const harness = new FenceHarness("bmc-sim");
    let port = 0;
    const account = () => ({ port: `${port}`, username: "admin", password: "secret" });
    const call = async (wanted: Parameters<FenceHarness["call"]>[0], changes = {}): Promise<DeviceOutcome> =>
      await harness.call(wanted, "systole:ipmi", {
        addresses: ADDRESS,
        ...account(),
        answerTimeout: `${PATIENT_MS}ms`,
        ...changes,
      });
    const fails = async (message: RegExp, changes = {}): Promise<void> =>
      assert.match(reasonOf(await call("power", changes)), message);

    before(async () => {
      port = await freePort();
      harness.device("start", "--engine", engine, "--port", `${port}`);
    });
    after(() => harness.close());

    test("reads and switches power with each supported cipher suite", async () => {
      for (const cipherSuite of suites) {
        for (const want of ["off", "off", "on", "on"] as const) {
          assert.deepEqual(await call(want, { cipherSuite }), { outcome: "done" }, `${want} with suite ${cipherSuite}`);
          assert.equal(harness.device("power"), want);
          assert.deepEqual(await call("power", { cipherSuite }), { outcome: "power", power: want });
        }
      }
      assert.deepEqual(await call("check"), { outcome: "done" });
    });

    test("reports the reason for a failure", async () => {
      await fails(/refuses the password of "admin"/, { password: "other" });
      await fails(/has no user "nobody"/, { username: "nobody" });
      await fails(/does not answer/, { ...IMPATIENT, port: `${await freePort()}` });
    });

    test("a switch that does nothing leaves the power on", async () => {
      harness.device("fault", "ignore");
      await call("off");
      assert.deepEqual(await call("power"), { outcome: "power", power: "on" });
      harness.device("fault", "none");
    });

    const withoutAgent = requires("../shared/lab", { fence_ipmilan: "fence-agents", ipmitool: "ipmitool" });
    test("fence_ipmilan does the same", { skip: withoutAgent }, async () => {
      const { port: ipport, ...user } = account();
      const parameters = {
        ip: ADDRESS,
        ipport,
        ...user,
        lanplus: "1",
        cipher: "3",
        power_wait: "0",
        ipmitool_timeout: "15",
      };
      for (const want of ["off", "on"] as const) {
        assert.deepEqual(await harness.call(want, "fence_ipmilan", parameters), { outcome: "done" });
        assert.equal(harness.device("power"), want);
        assert.deepEqual(await harness.call("power", "fence_ipmilan", parameters), { outcome: "power", power: want });
      }
      assert.deepEqual(await harness.call("check", "fence_ipmilan", parameters), { outcome: "done" });
      const refused = await harness.call("power", "fence_ipmilan", { ...parameters, password: "hush" });
      assert.match(reasonOf(refused), /^fence_ipmilan failed at "status" with exit code 1: /);
    });

    test("a lossy network only adds delay", async (t) => {
      const login = { ...account(), addresses: [ADDRESS], port, answerTimeout: PATIENT_MS };
      const params = { ...login, privilege: "operator", cipherSuite: "auto" } as const;
      for (const oneIn of [2, 3]) {
        let sent = 0;
        const wasLost = (): boolean => sent % oneIn !== 0;
        const udp = realUdp(t, () => {
          sent += 1;
          return wasLost();
        });
        // The timeout of a lost datagram expires at once, so no real time has to be both short and long enough.
        const sleep = (ms: number) => wait(wasLost() ? 0 : ms, undefined, { ref: wasLost() });
        for (const want of ["off", "on"] as const) {
          await ipmi.spec.setPower(ADDRESS, want, { ...createFakeWorld().context(params), udp, sleep });
          assert.equal(harness.device("power"), want, `when one datagram in ${oneIn} arrives`);
        }
      }
    });

    if (engine === "py") {
      test("duplicated and late responses do no harm", async () => {
        for (const fault of ["dup", "delay:30"]) {
          harness.device("fault", fault);
          for (const want of ["off", "on"] as const) {
            assert.deepEqual(await call(want), { outcome: "done" }, `${want} with ${fault}`);
            assert.equal(harness.device("power"), want, fault);
          }
        }
      });

      test("a request to a deaf BMC is sent three times", async () => {
        harness.device("fault", "deaf");
        await fails(/does not answer/, IMPATIENT);
        await eventually(() => (harness.device("log").match(/ lost /g) ?? []).length >= 3, "three lost datagrams");
      });
    }
  });
}
