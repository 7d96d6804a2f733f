import assert from "node:assert/strict";
import { closeSync, openSync } from "node:fs";
import { test } from "node:test";
import { armedWatchdog, unfitDriver } from "../../../../runtime/node/fencing/watchdog-device.ts";

/** Whether a driver that returns these options and this identity for WDIOC_GETSUPPORT is accepted. */
function isAccepted(options: number, identity: string, ipmiAction = "reset"): boolean {
  const info = new Int32Array(10);
  info.set([options, 1]);
  Buffer.from(info.buffer).write(identity, 8);
  return unfitDriver("/dev/watchdog", info, () => ipmiAction) === undefined;
}

test("a driver must stay armed after a crash: it reports WDIOF_MAGICCLOSE, or it is ipmi_watchdog with an action", () => {
  assert.equal(isAccepted(0x8180, "Software Watchdog"), true);
  assert.equal(isAccepted(0x8080, "Some Watchdog"), false);
  assert.equal(isAccepted(0, "IPMI"), true);
  assert.equal(isAccepted(0, "IPMI", "none"), false);
  assert.equal(isAccepted(0, "IPMI-like"), false);
});

test("a keepalive that the device refuses is reported, not thrown", (t) => {
  const descriptor = openSync("/dev/full", "w");
  t.after(() => closeSync(descriptor));
  assert.match(armedWatchdog(descriptor, 5_000, "unused").feed() ?? "", /ENOSPC|space/);
});
