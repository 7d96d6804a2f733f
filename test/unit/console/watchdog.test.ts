// Tests, on virtual time, how the console's page detects that the server's feed of updates is silent or lags.

import assert from "node:assert/strict";
import { test } from "node:test";
import { TICK_MS, Watchdog } from "../../../runtime/console/data/watchdog.ts";

test("four seconds of silence are an outage, unless the page itself was busy for that time", () => {
  const watchdog = new Watchdog(0);
  assert.equal(watchdog.tick(6_000), undefined);
  watchdog.received();
  const verdicts = Array.from({ length: 8 }, (_, index) => watchdog.tick(6_000 + (index + 1) * TICK_MS));
  assert.deepEqual(verdicts, [...Array(7).fill(undefined), "silent"]);
});

test("a computer that wakes up knows it at the first tick", () => {
  assert.equal(new Watchdog(0).tick(60_000), "behind");
});

test("pings that arrive ever later are an outage; a clock that is wrong or drifts is none", () => {
  // The number of the first ping that counts as an outage, or -1. The two clocks differ by an hour.
  const firstOutage = (extraMsPerPing: number): number => {
    const watchdog = new Watchdog(0);
    for (let ping = 0; ping < 100_000; ping += 1)
      if (watchdog.ping(ping * 1_000, 3_600_000 + ping * (1_000 + extraMsPerPing)) !== undefined) return ping;
    return -1;
  };
  assert.equal(firstOutage(0.2), -1);
  assert.equal(firstOutage(500), 21);
});
