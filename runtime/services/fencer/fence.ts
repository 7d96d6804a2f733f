// State of one fence in progress, and its history record.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import type { Moment } from "../../model/cib/moment.ts";
import type { OffTiming } from "../calls.ts";
import type { Cause } from "../transition.ts";
import { type FenceAction, type FenceDevice, readDevices, readLevels, serves } from "./devices.ts";
import type { Switching } from "./switching.ts";
import { type AnnouncedFence, deviceIds, type FenceOrder, type FenceRecord, type LevelEntry } from "./types.ts";

export interface DeviceFailure {
  readonly device: string;
  /** The node that called the device. Undefined if no member may use it. */
  readonly by: string | undefined;
  readonly reason: string;
}

/**
 * A fence in progress. It ends when it is confirmed or has failed. The power-on of a reboot is separate (power-ons.ts).
 */
export interface Fence {
  readonly target: string;
  action: FenceAction;
  /** The power state that completes the fence: "off" for a reboot too. */
  readonly want: "off" | "on";
  readonly timeoutMs: number;
  readonly cause: Cause;
  /** The incarnation that the cause refers to. */
  readonly causeIncarnation: Incarnation;
  /** The target's incarnation when the fence began, if it was a member. */
  readonly memberIncarnation: Incarnation | undefined;
  /** The action that an operator requested, from this coordinator or an earlier one. */
  requested: AnnouncedFence["requested"];
  /** An operator waits for its outcome. */
  isAwaited: boolean;
  readonly startedMs: number;
  readonly epochMs: number;
  /** The fencing levels to try, of all rounds so far. The first whose devices all succeed is enough. */
  levels: readonly (readonly LevelEntry[])[];
  levelIndex: number;
  entryIndex: number;
  /** A command was sent to a device. The wait for a watchdog does not count. */
  hasBegun: boolean;
  /** The only cause is the target's absence. */
  isForAbsence: boolean;
  /**
   * What the fence waits for. "delay": the end of its initial delay. "queue": a free device. "device": the device's
   * answer. "settle": the end of the settle time, because the machine may still run although all devices read "off".
   * "silence": the end of the target's heartbeats.
   */
  phase: "delay" | "queue" | "device" | "settle" | "silence";
  /**
   * The work on the current device. Present in the phase "device", and during an early reading in the phase "delay".
   */
  switching: Switching | undefined;
  /** End of the delay or of the settle time. */
  wakeMs: number | undefined;
  /** The settle time and minimum off time of each device of the level that has read "off", in order. */
  timings: OffTiming[];
  /** When the level's last device read "off". After that, devices are only read, to verify that the power stays off. */
  offSinceMs: number | undefined;
  /** The target's incarnation at the last off command. It and all earlier ones have ended once the power reads off. */
  incarnation: Incarnation;
  /**
   * The target's incarnation at the last power reading. It may be later than `incarnation`, and then counts as ended
   * only if it is silent.
   */
  incarnationAtReading: Incarnation;
  /** The node that made the last call. */
  by: string | undefined;
  readonly failures: DeviceFailure[];
  /** The levels of the current round in which a device has failed, as `deviceIds`. */
  readonly failedLevels: Set<string>;
  /**
   * Devices that read "off" in a level that then failed, by id, with the end of their minimum off time (left-off.ts).
   */
  readonly leftOff: Map<string, { readonly device: FenceDevice; readonly notBeforeMs: number }>;
  /** Deadline for a cut-off but reachable target to terminate. */
  endsByMs: number | undefined;
}

export function levelOf(fence: Fence): readonly LevelEntry[] {
  return fence.levels[fence.levelIndex] ?? [];
}

export function currentEntry(fence: Fence): LevelEntry | undefined {
  return levelOf(fence)[fence.entryIndex];
}

/**
 * The longest settle time or minimum off time among the level's devices. It counts from the last "off", because a
 * machine with redundant supplies loses power only then.
 */
export function longest({ timings }: Fence, time: keyof OffTiming): number {
  return Math.max(0, ...timings.map((timing) => timing[time]));
}

export function formatProgress(fence: Fence, nowMs: number): string {
  const { target, phase, wakeMs = nowMs, switching } = fence;
  const device = (currentEntry(fence) ?? levelOf(fence)[0])?.device;
  const wait = `${Math.max(0, Math.ceil((wakeMs - nowMs) / 1000))} s`;
  const progress = {
    delay: `begins in ${wait}`,
    queue: "waiting for the device, which is busy",
    device: switching?.progress(nowMs),
    settle: `the power is off; the settle time ends in ${wait}`,
    silence: "it is off; waiting for its heartbeats to stop",
  }[phase];
  return `fencing of ${target} by ${device?.id ?? "no device"} (${progress})`;
}

export function recordOf(fence: Fence, state: FenceRecord["state"], durationMs: number | undefined): FenceRecord {
  const device = deviceIds(levelOf(fence));
  return {
    target: fence.target,
    action: fence.action,
    state,
    ...(device === "" ? {} : { device }),
    ...given({ by: fence.by }),
    epochMs: fence.epochMs,
    ...given({ durationMs }),
    text: fence.cause.text,
    cause: fence.cause,
  };
}

export function announcementOf({ target, causeIncarnation: incarnation, cause, requested }: Fence): AnnouncedFence {
  return { target, life: incarnation, cause, ...given({ requested }) };
}

export function newFence(
  { target, action, timeoutMs, byHand }: FenceOrder,
  known: Pick<
    Fence,
    | "levels"
    | "cause"
    | "causeIncarnation"
    | "memberIncarnation"
    | "requested"
    | "isForAbsence"
    | "startedMs"
    | "epochMs"
  >,
): Fence {
  return {
    ...known,
    target,
    action,
    want: action === "on" ? "on" : "off",
    timeoutMs,
    isAwaited: byHand === true,
    levelIndex: 0,
    entryIndex: 0,
    hasBegun: false,
    phase: "queue",
    switching: undefined,
    wakeMs: undefined,
    timings: [],
    offSinceMs: undefined,
    incarnation: 0,
    incarnationAtReading: 0,
    by: undefined,
    failures: [],
    failedLevels: new Set(),
    leftOff: new Map(),
    endsByMs: undefined,
  };
}

/** The fencing levels for a target, in order. Without a topology, each usable device is a level. */
export function levelsFor(
  cib: Element,
  target: string,
  isUsable: (device: FenceDevice) => boolean,
  moment?: Moment,
): LevelEntry[][] {
  const devices = readDevices(cib, moment);
  const levels = readLevels(cib, target, moment);
  if (levels.length === 0) return devices.filter(isUsable).map((device) => [{ device }]);

  return levels.flatMap(({ devices: ids }) => {
    const found = ids.flatMap((id) => devices.find((device) => device.id === id) ?? []);
    const entries = found.filter((device) => serves(device, target)).map((device) => ({ device }));
    // Skip a level with a missing device, or with one for other nodes, which would switch the wrong machine.
    return entries.length === ids.length && entries.length > 0 ? [entries] : [];
  });
}
