// The drivers `shelly` and `tasmota`: channels, logins, and settings that undo a switch.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { ScriptedOrigin } from "systole/sdk/testing";
import shelly from "../../../../plugins/fence/shelly.ts";
import tasmota from "../../../../plugins/fence/tasmota.ts";
import { driverOf } from "../../../devices/driver.ts";
import { FakeShelly } from "../../../devices/shelly.ts";
import { FakeTasmota } from "../../../devices/tasmota.ts";

const [A, B] = ["127.0.0.1", "::1"];
const password = "p&ss wörd+#";

function setUp(
  driver: typeof shelly | typeof tasmota,
  plugs: readonly { respond: ScriptedOrigin }[],
  login: object = { password },
) {
  const origins = Object.fromEntries(
    plugs.map(({ respond }, at) => [at === 0 ? `http://${A}` : `http://[${B}]`, respond]),
  );
  return driverOf(driver, { origins, parameters: { addresses: [A, B], ...login } });
}

// `first` is the number of the device's first channel. A target is "ADDRESS[/CHANNEL]", or several with commas.
for (const [name, driver, first, create] of [
  ["Shelly 1", shelly, 0, (channels: number, login: object) => new FakeShelly({ generation: 1, channels, ...login })],
  ["Shelly 2", shelly, 0, (channels: number, login: object) => new FakeShelly({ channels, ...login })],
  ["Tasmota", tasmota, 1, (relays: number, login: object) => new FakeTasmota({ relays, ...login })],
] as const) {
  describe(name, () => {
    const [one, two] = [`${first}`, `${first + 1}`];

    test("a machine on two plugs is off only when both are, with and without a password", async () => {
      for (const login of [{ password }, {}]) {
        const [single, double] = [create(1, login), create(2, login)];
        const { power, set } = setUp(driver, [single, double], login);
        const target = `${A},${B}/${two}`;
        const actual = () => [
          single.outlets.actualPower(one),
          ...[one, two].map((at) => double.outlets.actualPower(at)),
        ];

        await set(A, "off");
        assert.deepEqual([await power(A), await power(target)], ["off", "on"]);
        await set(target, "off");
        assert.deepEqual([await power(target), ...actual()], ["off", "off", "on", "off"]);
        await set(target, "on");
        assert.deepEqual(actual(), ["on", "on", "on"]);
      }
    });

    test("a relay that draws power is not off, whatever its neighbour draws", async () => {
      const plug = create(2, { password });
      const { power, set } = setUp(driver, [plug]);
      const target = `${A}/${two}`;
      assert.equal(await power(target), "on");

      await set(target, "off");
      for (const watts of [85, -85]) {
        plug.meters = [0, watts];
        await assert.rejects(power(target), /85 W/);
      }
      assert.equal(await setUp(driver, [plug], { password, maxOffWatts: 90 }).power(target), "off");

      plug.meters = [85, 0.3];
      assert.equal(await power(target), "off");
    });

    test("a channel that is missing or unknown switches nothing", async () => {
      const plug = create(2, { password });
      const { set } = setUp(driver, [plug]);
      for (const target of [A, `${A}/`, `${A}/7`, `${A}/${one}/x`, `${A}/${one},`, "n1"])
        await assert.rejects(set(target, "off"), { code: "not-configured" }, target);
      assert.deepEqual([plug.outlets.actualPower(one), plug.outlets.actualPower(two)], ["on", "on"]);
    });

    test("the check names each plug that fails, and never the password", async () => {
      const { check } = setUp(driver, [create(1, { password: "other" })]);
      await assert.rejects(check(), ({ message }: Error) => {
        assert.match(message, /127\.0\.0\.1 refuses the login.*::1.*ECONNREFUSED/);
        assert.doesNotMatch(message, /p(&|%26)ss/);
        return true;
      });
    });
  });
}

test("a Shelly with auto-on is refused while it is on, and a running timer is not off", async () => {
  for (const generation of [1, 2]) {
    const plug = new FakeShelly({ generation, channels: 2 });
    const { power, set } = setUp(shelly, [plug]);
    plug.autoOn.add("0");
    await assert.rejects(power(`${A}/0`), /Auto ON/);
    await assert.rejects(set(`${A}/1,${A}/0`, "off"), /Auto ON/);
    assert.equal(await power(`${A}/1`), "on");

    await set(`${A}/1`, "off");
    plug.timers.add("1");
    assert.equal(await power(`${A}/1`), "unknown");
  }
});

test("a Shelly gives one nonce for a call, may throttle or renew it, and gets a wrong password once", async () => {
  const plug = new FakeShelly({ generation: 3, password });
  const { power } = setUp(shelly, [plug]);
  plug.throttled = 3;
  assert.deepEqual([await power(A), plug.nonces.size], ["on", 1]);
  plug.nonceUses = 1;
  assert.deepEqual([await power(A), plug.wrongPasswords], ["on", 0]);

  await assert.rejects(setUp(shelly, [plug], { password: "wrong" }).power(A), { code: "not-configured" });
  assert.equal(plug.wrongPasswords, 1);
});

test("a Tasmota whose settings undo or block a switch is refused while it is on", async () => {
  const settings: [RegExp, (plug: FakeTasmota) => unknown][] = [
    [/PulseTime2 0/, (plug) => plug.pulseTimes.set("2", 10)],
    [/PowerLock2 0/, (plug) => plug.locks.add("2")],
    [/PowerOnState 3/, (plug) => Object.assign(plug, { powerOnState: 4 })],
    [/StateText1 OFF/, (plug) => Object.assign(plug.stateTexts, { on: "AN", off: "AUS" })],
  ];
  for (const [remedy, change] of settings) {
    const plug = new FakeTasmota({ relays: 2 });
    const { power, set } = setUp(tasmota, [plug]);
    change(plug);
    await assert.rejects(power(`${A}/2`), remedy);
    await assert.rejects(set(`${A}/2`, "off"), remedy);
    assert.equal(plug.outlets.actualPower("2"), "on");
  }
});

test("the lock of a Tasmota's relay concerns no other relay", async () => {
  const plug = new FakeTasmota({ relays: 3 });
  const { power } = setUp(tasmota, [plug]);
  plug.locks.add("1");
  await assert.rejects(power(`${A}/1`), { code: "not-configured" });
  assert.deepEqual([await power(`${A}/2`), await power(`${A}/3`)], ["on", "on"]);
});

test("the status 200 of a Tasmota is no success", async () => {
  const plug = new FakeTasmota({ password });
  const { power, set } = setUp(tasmota, [plug]);
  plug.outlets.faults = { refuses: true };
  await assert.rejects(set(A, "off"), /did not switch/);
  plug.outlets.faults = {};
  plug.unknownCommands.add("power").add("powerlock");
  await assert.rejects(set(A, "off"), /did not switch/);
  assert.equal(await power(A), "on");

  plug.refusalStatus = 200;
  await assert.rejects(setUp(tasmota, [plug], {}).power(A), /refuses the login/);
});

test("a meter for several relays counts only while all are off", async () => {
  const plug = new FakeTasmota({ relays: 2 });
  const { power, set } = setUp(tasmota, [plug]);
  plug.meters = [85];
  await set(`${A}/1`, "off");
  assert.equal(await power(`${A}/1`), "off");

  await set(`${A}/2`, "off");
  await assert.rejects(power(`${A}/2`), /85 W/);
});

test("a Shelly without timers is read", async () => {
  const plug = new FakeShelly({});
  plug.hasTimers = false;
  assert.equal(await setUp(shelly, [plug]).power(A), "on");
});

test("a Tasmota that is named by an alias gets its own address as the Referer", async () => {
  const plug = new FakeTasmota({});
  plug.address = A;
  const origins = { "http://alias": plug.respond };
  const { power } = driverOf(tasmota, { origins, parameters: { addresses: ["alias"] }, resolved: [B, A] });
  assert.equal(await power("alias"), "on");
});
