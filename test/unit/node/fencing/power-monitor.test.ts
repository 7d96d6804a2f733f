// Periodic power checks of the other nodes, which reveal a broken device before it is needed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { createPowerMonitor, PowerMonitor } from "../../../../runtime/node/fencing/power-monitor.ts";
import type { PowerReading } from "../../../../runtime/protocol/peer/power-status.ts";

const reading = (node: string, nextReading: Partial<PowerReading>): PowerReading => ({
  node,
  device: "power",
  type: "systole:dummy",
  tookMs: 1,
  ...nextReading,
});

test("a failed reading is reported once, and so is the recovery; in between it is a problem", async () => {
  const waits: number[] = [];
  const reported: string[] = [];
  let readings: readonly PowerReading[] = [];
  let isNeeded = true;
  let wake = () => {};
  const monitor = new PowerMonitor({
    self: "n1",
    timers: {
      after(delayMs, call) {
        waits.push(delayMs);
        wake = call;
        return () => {};
      },
    },
    isNeeded: () => isNeeded,
    isOn: async (name) => name === "n2",
    isStorage: (device) => device === "disk",
    isOwn: ({ uuid }) => uuid === "one",
    read: async () => readings,
    emit: ({ code, text, severity }) => reported.push(`${severity} ${code}: ${text}`),
  });
  const poll = async (found: readonly PowerReading[]): Promise<string[]> => {
    readings = found;
    wake();
    await new Promise((resolve) => setImmediate(resolve));
    return reported.splice(0);
  };
  monitor.start();
  assert.deepEqual(await poll([reading("n2", { power: "on" }), reading("n3", { power: "off" })]), []);
  assert.deepEqual(monitor.problems, []);
  const lost = ["n2", "n3"].map((node) => reading(node, { problem: "It does not answer." }));
  assert.deepEqual(await poll(lost), [
    "warning fence-device-fails: power does not work for n2 from n1: It does not answer.",
    "warning fence-device-fails: power does not work for n3 from n1: It does not answer.",
  ]);
  assert.deepEqual(await poll([reading("n2", { power: "unknown" }), ...lost.slice(1)]), []);
  assert.deepEqual(await poll(lost), []);
  assert.deepEqual(monitor.problems, [
    "The fence device power does not work from n1: It does not answer. This concerns n2, n3.",
  ]);
  assert.deepEqual(await poll([reading("n2", { power: "on" }), ...lost.slice(1)]), [
    "info fence-device-works: power reads the power of n2 from n1 again.",
  ]);
  assert.match((await poll([reading("n2", { power: "off" })]))[0] ?? "", /reports a running node as off/);
  const [mixedUp] = await poll([reading("n2", { power: "on", machine: { uuid: "one" } })]);
  assert.equal(mixedUp, undefined, "it had trouble before");
  assert.match(monitor.problems[0] ?? "", /it would power off n1, not n2\. Correct its pcmk_host_map/);
  await poll([reading("n2", { power: "off", device: "disk" })]);
  assert.match(monitor.problems[0] ?? "", /n2 has lost its registration with disk/);
  isNeeded = false;
  assert.deepEqual(await poll(lost), [], "nobody is fenced from here");
  assert.deepEqual(monitor.problems, []);
  assert.deepEqual(waits, [60_000, 600_000, ...Array(7).fill(60_000), 600_000]);
});

test("a successful call triggers an immediate recheck of a failing device, but not every time", async () => {
  let timer = { delayMs: 0, call: () => {} };
  let nextReading: Partial<PowerReading> = { problem: "It does not answer." };
  const monitor = new PowerMonitor({
    self: "n1",
    isNeeded: () => true,
    isOn: async () => true,
    isOwn: () => false,
    emit: () => {},
    timers: {
      after(delayMs, call) {
        timer = { delayMs, call };
        return () => {};
      },
    },
    read: async () => [reading("n2", nextReading)],
  });
  const fire = async (): Promise<void> => {
    timer.call();
    await new Promise((resolve) => setImmediate(resolve));
  };
  monitor.start();
  await fire();
  monitor.called("other", "done");
  monitor.called("power", "timeout");
  assert.equal(timer.delayMs, 60_000);
  monitor.called("power", "done");
  assert.equal(timer.delayMs, 0);
  await fire();
  monitor.called("power", "done");
  assert.deepEqual([timer.delayMs, monitor.problems.length], [60_000, 1], "only a reading ends the warning");
  await fire();
  nextReading = { power: "on" };
  monitor.called("power", "power");
  assert.equal(timer.delayMs, 0);
  await fire();
  assert.deepEqual(monitor.problems, []);
});

test("a node reads soon after its start, and when a failed reading is outdated, but not again and again", async () => {
  let timer = { delayMs: 0, call: () => {} };
  let isNeeded = false;
  let nextReading: Partial<PowerReading> = { problem: "It does not answer." };
  const monitor = new PowerMonitor({
    self: "n1",
    isNeeded: () => isNeeded,
    isOn: async () => true,
    isStorage: () => false,
    isOwn: () => false,
    emit: () => {},
    timers: {
      after(delayMs, call) {
        timer = { delayMs, call };
        return () => {};
      },
    },
    read: async () => [reading("n2", nextReading)],
  });
  const waits: number[] = [];
  const askAndFire = async (): Promise<void> => {
    monitor.checkSoon();
    waits.push(timer.delayMs);
    timer.call();
    await new Promise((resolve) => setImmediate(resolve));
  };

  monitor.start();
  await askAndFire();
  isNeeded = true;
  for (let round = 0; round < 4; round += 1) await askAndFire();
  nextReading = { power: "on" };
  for (let round = 0; round < 2; round += 1) await askAndFire();
  assert.deepEqual(waits, [60_000, 3_000, 3_000, 60_000, 3_000, 60_000, 60_000]);
});

test('"off" is held against a device only if the member still responds', async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const members = [{ id: 1 }, { id: 2 }, { id: 3 }];
  const machine = { cib: element("cib"), standing: { primary: true, view: { members } } };
  // n3 has just lost its power, and is still in the view.
  const rpc = { self: 1, call: async (id) => (id === 3 ? undefined : {}) };
  const events = { nameOf: (id) => `n${id}`, add: () => {} };
  const read = async () => [reading("n2", { power: "off" }), reading("n3", { power: "off" })];

  const monitor = createPowerMonitor(rpc, machine, events, read);
  monitor.start();
  t.mock.timers.tick(60_000);
  await new Promise((resolve) => setImmediate(resolve));
  monitor.stop();

  assert.deepEqual(
    monitor.problems.map((problem) => problem.match(/\bn[23]\b/g)),
    [["n2"]],
  );
});
