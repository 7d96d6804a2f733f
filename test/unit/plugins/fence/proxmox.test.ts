// The `proxmox` driver against the states in which "stopped" is false or temporary.

import assert from "node:assert/strict";
import { test } from "node:test";
import proxmox from "../../../../plugins/fence/proxmox.ts";
import { type DriverSetup, driverOf } from "../../../devices/driver.ts";
import { FakeProxmox, PROXMOX_TOKEN, PROXMOX_USER } from "../../../devices/proxmox.ts";

const ADDRESSES = ["127.0.0.1", "127.0.0.2"] as const;

function setUp(login = PROXMOX_TOKEN, more: Pick<DriverSetup, "delayMs"> = {}) {
  const mock = new FakeProxmox(["101", "102"]);
  const origins = Object.fromEntries(ADDRESSES.map((address) => [`https://${address}:8006`, mock.respond]));
  const [guest] = mock.guests;
  assert.ok(guest);
  const actual = () => mock.outlets.actualPower("101");
  return {
    mock,
    guest,
    actual,
    ...driverOf(proxmox, { origins, parameters: { addresses: ADDRESSES, ...login }, ...more }),
  };
}

test("machines and containers are switched on whichever host they are, with a token or a ticket", async () => {
  for (const login of [PROXMOX_TOKEN, PROXMOX_USER])
    for (const type of ["qemu", "lxc"] as const) {
      const { mock, guest, actual, set, power } = setUp(login);
      guest.type = type;
      for (const [at, want] of (["off", "off", "on", "on"] as const).entries()) {
        guest.node = `pve${at}`;
        await set("101", want);
        assert.deepEqual([actual(), await power("101"), await power("102")], [want, want, "on"]);
      }
      assert.equal(mock.logins > 0, login === PROXMOX_USER);
    }
});

test("a slow login works, and an expired ticket is renewed", async () => {
  const { mock, actual, set } = setUp(PROXMOX_USER, {
    delayMs: (method, url) => (method === "POST" && url.endsWith("/ticket") ? 15_000 : 0),
  });
  mock.ticketUses = 3;
  await set("101", "off");
  assert.deepEqual([actual(), mock.logins], ["off", 2]);
});

test("a wrong password and a second factor are reported", async () => {
  for (const login of [PROXMOX_TOKEN, PROXMOX_USER])
    await assert.rejects(setUp({ ...login, password: "wrong" }).check(), /refuses fencing@pve/);
  const { mock, check } = setUp(PROXMOX_USER);
  mock.needsSecondFactor = true;
  await assert.rejects(check(), /second factor/);
});

test("a dead first host costs seconds, not a timeout", async () => {
  const { power, world } = setUp(PROXMOX_TOKEN, { delayMs: (_, url) => (url.includes(ADDRESSES[0]) ? Infinity : 0) });
  assert.equal(await power("101"), "on");
  assert.ok(world.nowMs() <= 2_000);
});

test("a host without quorum is not believed", async () => {
  const { mock, power } = setUp();
  mock.withoutQuorum.add(ADDRESSES[0]);
  assert.equal(await power("101"), "on");
  mock.withoutQuorum.add(ADDRESSES[1]);
  await assert.rejects(power("101"), /no quorum/);
});

test("the cached status does not count, and a guest on an offline host is not off", async () => {
  const { mock, guest, power, set } = setUp();
  guest.cachedStatus = "stopped";
  assert.equal(await power("101"), "on");

  mock.offlineNodes.add(guest.node);
  await assert.rejects(power("101"), /595: No route to host/);
  await assert.rejects(set("101", "off"), /595/);
  assert.equal(await power("102"), "on");
});

test("a paused guest is on, and a hibernated one is neither off nor resumed", async () => {
  const { mock, guest, actual, power, set } = setUp();
  guest.isPaused = true;
  assert.equal(await power("101"), "on");

  // Its lock may have been removed.
  mock.outlets.switch("101", "off");
  guest.vmstate = "local:vm-101-state-suspend";
  await assert.rejects(power("101"), /hibernated/);
  await assert.rejects(set("101", "on"), /hibernated/);
  assert.equal(actual(), "off");
});

test("a failed task fails the switch, and only root stops a locked guest", async () => {
  const { guest, set } = setUp();
  guest.lock = "backup";
  await assert.rejects(set("101", "off"), /VM is locked \(backup\)/);

  const root = setUp({ ...PROXMOX_USER, username: "root@pam" });
  root.guest.lock = "backup";
  await root.set("101", "off");
  assert.equal(root.actual(), "off");
  await assert.rejects(root.power("101"), /locked \(backup\)/);
});

test("with the privilege, a fence aborts the backup that has locked its guest, and no other", async () => {
  const { mock, guest, set, power } = setUp();
  mock.mayAbortTasks = true;
  for (const locked of mock.guests) locked.lock = "backup";

  await set("102", "off");
  assert.deepEqual([await power("102"), guest.lock], ["off", "backup"]);
});

test("a stop overrules a pending shutdown, and works on a release that cannot", async () => {
  for (const isOld of [false, true]) {
    const { mock, guest, actual, set } = setUp();
    mock.knowsOverrule = !isOld;
    guest.isShuttingDown = !isOld;
    await set("101", "off");
    assert.equal(actual(), "off");
  }
});

test("a guest of the HA manager is off only when that has stopped it", async () => {
  const { mock, guest, power, set } = setUp();
  guest.haState = "started";
  await set("101", "off");
  assert.equal(await power("101"), "on");

  mock.outlets.switch("101", "off");
  for (const state of [null, "started", "request_stop", "fence", "recovery", "migrate"]) {
    guest.haState = state;
    await assert.rejects(power("101"), /HA manager/);
  }
  guest.haState = "stopped";
  assert.equal(await power("101"), "off");
});

test("a guest that the HA manager has given up is off if it is stopped", async () => {
  const { mock, guest, power, set } = setUp();
  guest.haState = "error";
  await assert.rejects(set("101", "off"), /ha-manager failed/);
  assert.equal(await power("101"), "on");

  mock.outlets.switch("101", "off");
  await set("101", "off");
  assert.equal(await power("101"), "off");
});

test("a guest is identified by its SMBIOS UUID, and never by its name", async () => {
  const { identity, power } = setUp();
  assert.deepEqual(await identity("102"), { uuid: "00000000-0000-4000-8000-000000000102" });
  await assert.rejects(power("guest101"), { code: "not-configured" });
});
