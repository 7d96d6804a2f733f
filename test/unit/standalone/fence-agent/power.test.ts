// An exported fence agent honours the timings that its device declares.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type PowerSwitch,
  type PowerTimings,
  powerOff,
  reboot,
} from "../../../../runtime/standalone/fence-agent/power.ts";
import type { Power } from "../../../../sdk/mod.ts";

const TIMINGS: PowerTimings = {
  delayMs: 0,
  changeMs: 60_000,
  waitMs: 0,
  timing: { settleMs: 10, minOffMs: 40 },
  refusalsMs: 60_000,
  pauseMs: 1,
  requestMs: 60_000,
  retriesOn: 1,
};

/** An outlet that refuses the first `refusals` requests to switch on. `log` has its readings and requests. */
function outlet(refusals = 0) {
  const log: string[] = [];
  let power: Power = "on";
  let left = refusals;
  const device: PowerSwitch = {
    async power() {
      log.push(`read ${power}`);
      return power;
    },
    async setPower(_target, want) {
      log.push(want);
      if (want === "on" && left-- > 0) throw new Error("409");
      power = want;
      // Timers fire in the order of their time, however busy the machine is.
      if (want === "off") setTimeout(() => log.push("nearly the minimum off time"), 35);
    },
  };
  return { device, log };
}

test("a reboot reads again after the settle time, waits for the minimum off time, and retries a refused power-on", async () => {
  const { device, log } = outlet(2);
  assert.equal(await reboot(device, "1", TIMINGS), undefined);
  assert.equal(log.filter((line) => line === "read off").length, 2);
  assert.deepEqual(log.slice(-4), ["on", "on", "on", "read on"]);
  assert.ok(log.includes("nearly the minimum off time"));
});

test("off fails if the power is back after the settle time", async () => {
  const readings: Power[] = ["off", "on"];
  const device: PowerSwitch = { power: async () => readings.shift() ?? "unknown", setPower: async () => undefined };
  await assert.rejects(powerOff(device, "1", TIMINGS), /settle time/);
});
