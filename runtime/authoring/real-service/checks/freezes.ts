// Checks that suspend the processes of the service: for a while, or for good.

import { setTimeout as sleep } from "node:timers/promises";
import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked, Violation } from "../../../../sdk/testing/conformance/finding.ts";
import { type Bench, type Checks, SHORT_TIMEOUT_MS, violation } from "../bench.ts";
import type { Reading } from "../resource.ts";
import { acceptsClients } from "../service.ts";

/** An agent may wait for several monitors before it decides. */
const MONITORS = 5;
/** A slow service answers after this share of the monitor's timeout. */
const SLOW_SHARE = 0.5;
/** Longer than the fixed limits that authors usually choose, and short enough to wait for. */
const MAX_DELAY_MS = 6_000;
const FROZEN = "when the service was frozen";

/**
 * What `monitor` returned for the frozen service. It is kept because two rules need it, and it may take a whole
 * timeout.
 */
const frozenReadings = new WeakMap<Bench, Reading>();

async function readUntilInactive({ resource }: Bench): Promise<Reading> {
  // Try a short timeout first. If it expires, repeat with the full timeout, to learn what the agent would answer.
  let reading = await resource.monitor(SHORT_TIMEOUT_MS);
  if (reading.state === "timeout") reading = await resource.monitor();

  for (let round = 1; round < MONITORS && reading.isActive; round += 1) reading = await resource.monitor();
  return reading;
}

async function readFrozen(bench: Bench): Promise<Reading> {
  const reading = frozenReadings.get(bench) ?? (await bench.whileFrozen(() => readUntilInactive(bench)));
  recordEvidence();
  frozenReadings.set(bench, reading);
  return reading;
}

export const SLOWNESS_CHECKS: Checks = {
  "busy-is-not-failed": async (bench) => {
    const delayMs = Math.min(bench.resource.timeoutMs("monitor") * SLOW_SHARE, MAX_DELAY_MS);
    const { pending, isEarly } = await bench.whileFrozen(async () => {
      const pending = bench.resource.monitor();
      return { pending, isEarly: await Promise.race([pending.then(() => true), sleep(delayMs, false)]) };
    });

    const { isActive, isDegraded, text } = await pending;
    if (!isActive) throw violation("busy-is-not-failed", `when the service took ${delayMs / 1_000} s to answer`, text);
    if (isEarly && !isDegraded) throw new NotChecked("`monitor` does not wait for the service");
  },

  "paused-is-not-stopped": async (bench) => {
    const { state, text } = await readFrozen(bench);
    if (state === "stopped") throw violation("paused-is-not-stopped", FROZEN, text);
  },

  "frozen-is-failed": async (bench) => {
    if (!(await bench.parts()).some(acceptsClients)) throw new NotChecked("the service accepts no connections");

    const { state, isActive, text } = await readFrozen(bench);
    if (state === "stopped") throw new NotChecked(`${FROZEN}, ${text}`);
    if (isActive) throw violation("frozen-is-failed", FROZEN, `${text} ${MONITORS} times in a row`);
  },
};

export const HANG_CHECKS: Checks = {
  "stops-a-hung-service": async (bench) => {
    const stopFrozen = (limitMs?: number) =>
      bench.whileFrozen(() => bench.stop("stops-a-hung-service", FROZEN, limitMs));

    // Try a short timeout first, to save time. Only a failure within the agent's own timeout is a violation.
    await stopFrozen(SHORT_TIMEOUT_MS).catch(async (error: unknown) => {
      if (!(error instanceof Violation)) throw error;
      await bench.reset();
      await stopFrozen();
    });
  },
};
