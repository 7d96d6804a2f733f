// The `vcenter` driver against both APIs: sessions, ambiguous names, and the states in which POWERED_OFF is false.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import vcenter from "../../../../plugins/fence/vcenter.ts";
import { type DriverSetup, driverOf } from "../../../devices/driver.ts";
import { FakeVcenter, VCENTER_USER } from "../../../devices/vcenter.ts";

for (const api of ["/api", "/rest"]) {
  function setUp(changes = {}, more: Pick<DriverSetup, "delayMs"> = {}) {
    const mock = new FakeVcenter(["db 1&2", "web", "mail"]);
    mock.hasOnlyRest = api === "/rest";
    const [, machine, other] = mock.machines;
    assert.ok(machine && other);
    const parameters = { address: "localhost", ...VCENTER_USER, ...changes };
    const driver = driverOf(vcenter, { origins: { "https://localhost": mock.respond }, parameters, ...more });
    return { mock, machine, other, actual: () => mock.outlets.actualPower("web"), ...driver };
  }

  describe(api, () => {
    test("a machine is switched by name or ID, and no session is left", async () => {
      const { mock, set, power } = setUp();
      for (const target of ["db 1&2", "vm-41"])
        for (const want of ["off", "off", "on", "on"] as const) {
          await set(target, want);
          assert.deepEqual([mock.outlets.actualPower("db 1&2"), await power(target)], [want, want]);
        }
      await assert.rejects(power("db"), { code: "not-configured" });
      assert.equal(mock.sessions.size, 0);
    });

    test("a slow login works, and an expired session is renewed", async () => {
      const delayMs = (method: string, url: string) =>
        method === "POST" && url.includes(api) && url.endsWith("session") ? 35_000 : 0;
      assert.equal(await setUp({}, { delayMs }).power("web"), "on");

      const { mock, power } = setUp();
      mock.sessionUses = 3;
      assert.deepEqual([await power("web"), mock.logins], ["on", 2]);
    });

    test("a wrong password is sent once", async () => {
      const { mock, check } = setUp({ password: "wrong" });
      await assert.rejects(check(), { code: "not-configured" });
      assert.equal(mock.logins, 1);
    });

    test("a target that fits two machines switches neither", async () => {
      for (const target of ["web", "vm-42"]) {
        const { mock, other, actual, set } = setUp();
        other.name = target;
        await assert.rejects(set(target, "off"), /several machines/);
        assert.deepEqual([actual(), mock.outlets.actualPower("mail")], ["on", "on"]);
      }
    });

    test("a copy that takes the name of a running machine is not the node until it runs", async () => {
      const { mock, machine, other, power } = setUp();
      await power("web");
      [machine.name, other.name] = ["web-old", "web"];
      mock.outlets.switch("mail", "off");
      await assert.rejects(power("web"), { code: "not-configured" });

      for (const want of ["on", "off"] as const) {
        mock.outlets.switch("mail", want);
        assert.equal(await power("web"), want);
      }
    });

    test("a suspended machine is not off, and never resumes", async () => {
      for (const want of ["off", "on"] as const) {
        const { mock, machine, set, power } = setUp();
        machine.isSuspended = true;
        assert.equal(await power("web"), "unknown");
        await set("web", want);
        assert.deepEqual([await power("web"), mock.resumed], [want, []]);
      }
    });

    test("a machine that vCenter cannot see is not off", async () => {
      const { mock, machine, other, power, check } = setUp();
      for (const state of ["NOT_RESPONDING", "DISCONNECTED"]) {
        mock.hosts.set(machine.host, state);
        await assert.rejects(power("web"), /not connected/);
      }
      other.isInaccessible = true;
      await assert.rejects(power("mail"), /inaccessible/);

      // As for a user who may not read hosts.
      mock.hosts.clear();
      await assert.rejects(power("db 1&2"), /may not read/);
      await assert.rejects(check(), /no connected host/);
    });

    test("an inventory above the limit of a list works", async () => {
      const { mock, machine, power, list } = setUp();
      mock.listLimit = 2;
      for (let at = 100; at < 220; at += 1) mock.hosts.set(`host-${at}`, "CONNECTED");
      machine.host = "host-219";
      assert.equal(await power("web"), "on");
      assert.deepEqual((await list()).map(({ name }) => name).sort(), ["db 1&2", "mail", "web"]);
    });

    test("a busy machine or server is tried again, and a missing privilege is reported", async () => {
      const { mock, actual, set } = setUp();
      mock.switchErrors.push("unauthorized", "resource_busy", "service_unavailable");
      await assert.rejects(set("web", "off"), { code: "not-configured" });
      await set("web", "off");
      assert.equal(actual(), "off");
    });
  });
}
