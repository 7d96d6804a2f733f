// The delay before a fence calls its first device. It decides which of two partitioned nodes fences the other.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import type { Callers } from "./callers.ts";
import type { FencerConfig } from "./contract.ts";
import { blockingUsers, type DeviceUser } from "./device-queue.ts";
import { deviceDelayMs, type FenceDevice } from "./devices.ts";
import { currentEntry, type Fence, levelOf } from "./fence.ts";
import { raceDelayMs } from "./fence-race.ts";
import { POLL_FIRST_MS, Switching } from "./switching.ts";
import type { FenceOrder } from "./types.ts";

export interface DelayContext {
  readonly config: FencerConfig;
  readonly callers: Callers;
  readonly cib: Element | undefined;
  readonly moment: Moment | undefined;
  readonly users: readonly DeviceUser[];
  readonly nowMs: number;
  readonly note: (text: string) => void;
}

/** Puts a new fence into the phase "delay", if its request, its first device or a fence race calls for a delay. */
export function beginDelay(fence: Fence, order: FenceOrder, context: DelayContext): void {
  const delayMs = order.delayMs + addedDelayMs(fence, order.isDecided === true, context);
  if (delayMs > 0) {
    fence.phase = "delay";
    fence.wakeMs = context.nowMs + delayMs;
  }
}

/**
 * The delay that is configured for the first device, or else the default of a fence race (fence-race.ts). With
 * `isDecided`, the request's own delay decides the race.
 */
function addedDelayMs(fence: Fence, isDecided: boolean, context: DelayContext): number {
  const { config, callers, cib, moment } = context;
  const device = currentEntry(fence)?.device;
  if (device === undefined || cib === undefined) return 0;

  const isRace = !isDecided && fence.isForAbsence && fence.action !== "on";
  const delays = isRace ? config.raceDelays?.(cib) : undefined;
  const waitMs = raceDelayMs(delays, config.self, callers.idOf(fence.target), cib, moment);
  if (delays === undefined || waitMs === 0) return deviceDelayMs(device, fence.target, config.random);

  const hasLaterTurn = waitMs > Math.min(delays.lowerMs, delays.higherMs);
  if (hasLaterTurn) startEarlyReading(fence, device, waitMs, context);
  context.note(`it begins in ${waitMs / 1000} s, so that two partitioned nodes do not fence each other`);
  return waitMs;
}

/**
 * Reads the target's power during the delay. A target without power cannot fence this node, so "off" ends the delay. A
 * level with several devices is not read, because one supply proves nothing.
 */
function startEarlyReading(fence: Fence, device: FenceDevice, timeoutMs: number, context: DelayContext): void {
  const isBusy = blockingUsers(context.users, device, "off").length > 0;
  if (isBusy || device.type === WATCHDOG || levelOf(fence).length > 1) return;

  const reading = { device, target: fence.target, timeoutMs, attempts: 0, backoffMs: POLL_FIRST_MS };
  fence.switching = new Switching({ ...reading, want: "off" }, context.callers, context.nowMs);
}
