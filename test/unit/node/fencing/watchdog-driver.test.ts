// Tests which watchdog drivers a node accepts, and how it feeds them and sets their timeout.
import assert from "node:assert/strict";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { test } from "node:test";
import { armedWatchdog, requestTimeout, unfitDriver } from "../../../../runtime/node/fencing/watchdog-device.ts";

/** Whether a driver that returns these options and this identity for WDIOC_GETSUPPORT is accepted. */
function isAccepted(options: number, identity: string, ipmiAction = "reset"): boolean {
  const info = new Int32Array(10);
  info.set([options, 1]);
  Buffer.from(info.buffer).write(identity, 8);
  return unfitDriver("/dev/watchdog", info, () => ipmiAction) === undefined;
}

test("a driver must stay armed after a crash: it reports WDIOF_MAGICCLOSE, or it is ipmi_watchdog with an action", () => {
  // WDIOF_MAGICCLOSE is the bit 0x0100.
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

test("a driver that refuses a timeout gets the next longer one that it accepts", () => {
  const lastTried = (minimumSeconds: number, refusal: number = constants.errno.EINVAL) => {
    let last = 0;
    requestTimeout(3_000, (seconds) => {
      last = seconds;
      return seconds < minimumSeconds ? refusal : 0;
    });
    return last;
  };

  assert.deepEqual([lastTried(1), lastTried(4), lastTried(120), lastTried(1_000)], [3, 4, 120, 120]);
  assert.equal(lastTried(4, constants.errno.EOPNOTSUPP), 3);
  for (const errno of [0, constants.errno.EINVAL, constants.errno.EIO])
    assert.equal(
      requestTimeout(3_000, () => errno),
      errno,
    );
});
