// The power actions of an exported fence agent. Each one is verified: "off" succeeds only when the power state reads
// "off".

import { setTimeout as wait } from "node:timers/promises";
import { type FenceTarget, isAgentError, type Power, powerOfAll } from "../../../sdk/mod.ts";
import { backoff } from "../../kernel/backoff.ts";
import { withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";

export interface PowerSwitch {
  power(target: string, signal: AbortSignal): Promise<Power>;
  setPower(target: string, want: "on" | "off", signal: AbortSignal): Promise<void>;
}

/** A fence device, bound to its parameters. */
export interface Device extends PowerSwitch {
  check(signal: AbortSignal): Promise<void>;
  list(signal: AbortSignal): Promise<readonly FenceTarget[]>;
}

export interface PowerTimings {
  /** The delay before off and reboot. */
  readonly delayMs: number;
  /** The time within which the power state must change. */
  readonly changeMs: number;
  /** The pause after each power command. */
  readonly waitMs: number;
  /**
   * Both count from the first "off" reading: `settleMs` until that reading is trusted, `minOffMs` until a reboot powers
   * on.
   */
  readonly timing: { readonly settleMs: number; readonly minOffMs: number };
  /** For how long a refused "on" is retried. */
  readonly refusalsMs: number;
  /** The longest pause between two readings of the power state. */
  readonly pauseMs: number;
  /** The timeout of a read-only request. */
  readonly requestMs: number;
  readonly retriesOn: number;
}

/** Polling starts fast, because most devices switch at once. */
const FIRST_PAUSE_MS = 20;
/** The limit of consecutive failed readings. A device that has just switched may be busy. */
const FAILED_READINGS = 3;

/**
 * Runs `work` with a timeout. The error says "timed out", which Pacemaker matches. Work that ignores the signal is
 * abandoned.
 */
export async function withTimeout<Result>(
  timeMs: number,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const text = `timed out after ${timeMs / 1_000} s. The device did not switch the power, or did not respond. Check its address, user and password.`;
  return await withDeadline(timeMs, async (signal) => {
    const late = new Promise<never>((_, reject) => {
      signal.addEventListener("abort", () => reject(new Error(text)));
    });
    return await Promise.race([late, work(signal)]);
  });
}

/** Combines several targets into one, which is off only when all are off. */
export function combineTargets(device: PowerSwitch, targets: readonly string[]): PowerSwitch {
  return {
    async power(_all, signal) {
      const powers: Power[] = [];
      for (const target of targets) powers.push(await device.power(target, signal));
      return powerOfAll(powers);
    },
    async setPower(_all, want, signal) {
      for (const target of targets) await device.setPower(target, want, signal);
    },
  };
}

/** Sends the power command, and polls until the state matches. */
async function change(device: PowerSwitch, target: string, want: "on" | "off", timings: PowerTimings): Promise<void> {
  const { changeMs, waitMs, requestMs } = timings;
  await withTimeout(Math.max(changeMs, requestMs) + waitMs, async (signal) => {
    await device.setPower(target, want, signal);
    await wait(waitMs, undefined, { signal });
    let failed = 0;
    for (let retry = 0; ; retry += 1) {
      try {
        if ((await device.power(target, signal)) === want) return;
        failed = 0;
      } catch (error) {
        failed += 1;
        if (failed === FAILED_READINGS) throw error;
      }
      await wait(backoff(retry, FIRST_PAUSE_MS, Math.max(timings.pauseMs, FIRST_PAUSE_MS)), undefined, { signal });
    }
  });
}

/** Succeeds when the power has read "off", and still does after the settle time. */
export async function powerOff(device: PowerSwitch, target: string, timings: PowerTimings): Promise<void> {
  await change(device, target, "off", timings);
  if (timings.timing.settleMs === 0) return;
  await wait(timings.timing.settleMs);
  const power = await withTimeout(timings.requestMs, (signal) => device.power(target, signal));
  if (power !== "off") throw new Error(`The power read "off", but "${power}" when the settle time was over.`);
}

/** Retries "on", which a BMC may refuse for a while after "off". */
function retryingPowerOn(device: PowerSwitch, { refusalsMs, pauseMs }: PowerTimings): PowerSwitch {
  const untilMs = performance.now() + refusalsMs;
  return {
    power: device.power,
    async setPower(target, want, signal) {
      for (;;) {
        try {
          return await device.setPower(target, want, signal);
        } catch (error) {
          const isPermanent = isAgentError(error) && error.code !== "generic";
          if (isPermanent || performance.now() + 2 * pauseMs >= untilMs) throw error;
        }
        await wait(Math.max(pauseMs, FIRST_PAUSE_MS), undefined, { signal });
      }
    },
  };
}

export async function powerOn(device: PowerSwitch, target: string, timings: PowerTimings): Promise<void> {
  for (let left = timings.retriesOn; ; left -= 1) {
    try {
      return await change(device, target, "on", timings);
    } catch (error) {
      if (left <= 0) throw error;
    }
  }
}

/** The fence succeeds once the node was seen off. If it does not power on again, the result is a warning. */
export async function reboot(device: PowerSwitch, target: string, timings: PowerTimings): Promise<string | undefined> {
  await powerOff(device, target, timings);
  await wait(Math.max(0, timings.timing.minOffMs - timings.timing.settleMs));
  try {
    await powerOn(retryingPowerOn(device, timings), target, { ...timings, retriesOn: timings.retriesOn - 1 });
    return undefined;
  } catch (error) {
    return `It is off, but could not be powered on again: ${errorText(error)}`;
  }
}
