// One fence: what is being done to one victim, how far it is, and how it stands in the history.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import type { Moment } from "../../model/cib/moment.ts";
import type { OffTiming } from "../calls.ts";
import type { Cause } from "../transition.ts";
import { type FenceAction, type FenceDevice, readDevices, readLevels, serves } from "./devices.ts";
import type { Switching } from "./switching.ts";
import type { AnnouncedFence, FenceOrder, FenceRecord, Task } from "./terms.ts";

/** A fence that is under way. It ends when it is confirmed; the "on" of a reboot is not part of it (power-ons.ts). */
export interface Fence {
  readonly target: string;
  action: FenceAction;
  readonly want: "off" | "on";
  readonly timeoutMs: number;
  readonly cause: Cause;
  /** The incarnation of the victim that the cause is about. */
  readonly causeLife: Incarnation;
  /** The action, if an operator has asked for it: of this coordinator, or of one before. */
  requested: AnnouncedFence["requested"];
  /** An operator waits for its outcome. */
  isAwaited: boolean;
  readonly startedMs: number;
  readonly epochMs: number;
  /** Groups of devices, each a way to do it; the first that succeeds as a whole is enough. */
  ways: readonly (readonly Task[])[];
  way: number;
  task: number;
  /** Some device was told to switch. */
  hasBegun: boolean;
  /** The victim was not here, and that is all that speaks against it. */
  isForAbsence: boolean;
  /**
   * "queue": the device is busy with others. "settle": all devices of the way read "off", and the machine may still run. "silence": it is off,
   * and must not be heard any more.
   */
  phase: "delay" | "queue" | "device" | "settle" | "silence";
  /** Present in the phase "device". */
  switching: Switching | undefined;
  /** End of the delay or of the settle time. */
  wakeMs: number | undefined;
  /** Of the devices of the way that have read "off", in their order. */
  timings: OffTiming[];
  /** When the last device of the way read "off". From then on devices are only read, to see that the power has stayed off. */
  offSinceMs: number | undefined;
  /** The life of the victim that was known when it was switched off last: this one is over when the power is read as off, and any before it. */
  life: Incarnation;
  /** The same when the power was read last: if it is a later life, it went with it if it is silent then. */
  lifeAtReading: Incarnation;
  by: string | undefined;
  /** Of each device that was given up, in their order. */
  readonly failures: string[];
  /** By id: devices that read "off" in a level that then failed, with the end of their minimum off time (left-off.ts). */
  readonly leftOff: Map<string, { readonly device: FenceDevice; readonly notBeforeMs: number }>;
  /** It was cut off and is heard: until then it has to end itself. */
  endsByMs: number | undefined;
}

/** The devices that are being tried. */
export function wayOf(fence: Fence): readonly Task[] {
  return fence.ways[fence.way] ?? [];
}

/** What is being done now. */
export function taskOf(fence: Fence): Task | undefined {
  return wayOf(fence)[fence.task];
}

/** With several supplies the machine loses power only with the last one, so the longest time counts from then. */
export function longest({ timings }: Fence, time: keyof OffTiming): number {
  return Math.max(0, ...timings.map((timing) => timing[time]));
}

/** How far it is, for people who wait for it. */
export function progressWords(fence: Fence, nowMs: number): string {
  const { target, phase, wakeMs = nowMs, switching } = fence;
  const device = (taskOf(fence) ?? wayOf(fence)[0])?.device;
  const wait = `${Math.max(0, Math.ceil((wakeMs - nowMs) / 1000))} s`;
  const progress = {
    delay: `begins in ${wait}`,
    queue: "which is busy with other commands",
    device: switching?.progress(nowMs),
    settle: `the power is off; it counts in ${wait}`,
    silence: "it is off; waiting until it is silent",
  }[phase];
  return `fencing of ${target} by ${device?.id ?? "no device"} (${progress})`;
}

/** The fence as the history has it. */
export function recordOf(fence: Fence, state: FenceRecord["state"], durationMs: number | undefined): FenceRecord {
  const device = wayOf(fence)
    .map((task) => task.device.id)
    .join(",");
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

/** The fence as the members remember it. */
export function announcementOf({ target, causeLife: life, cause, requested }: Fence): AnnouncedFence {
  return { target, life, cause, ...given({ requested }) };
}

/** A fence that begins now. */
export function newFence(
  { target, action, timeoutMs, byHand }: FenceOrder,
  known: Pick<Fence, "ways" | "cause" | "causeLife" | "requested" | "isForAbsence" | "startedMs" | "epochMs">,
): Fence {
  return {
    ...known,
    target,
    action,
    want: action === "on" ? "on" : "off",
    timeoutMs,
    isAwaited: byHand === true,
    way: 0,
    task: 0,
    hasBegun: false,
    phase: "queue",
    switching: undefined,
    wakeMs: undefined,
    timings: [],
    offSinceMs: undefined,
    life: 0,
    lifeAtReading: 0,
    by: undefined,
    failures: [],
    leftOff: new Map(),
    endsByMs: undefined,
  };
}

/** The ways in which a victim can be fenced, best first: the levels of the topology, or each device that may. */
export function waysFor(
  cib: Element,
  target: string,
  isUsable: (device: FenceDevice) => boolean,
  moment?: Moment,
): Task[][] {
  const devices = readDevices(cib, moment);
  const levels = readLevels(cib, target, moment);
  if (levels.length === 0) return devices.filter(isUsable).map((device) => [{ device, level: 0 }]);
  const ways: Task[][] = [];
  for (const level of levels) {
    const tasks: Task[] = [];
    for (const id of level.devices) {
      const device = devices.find((candidate) => candidate.id === id);
      if (device !== undefined && serves(device, target)) tasks.push({ device, level: level.index });
    }
    // A level cannot succeed as a whole if a device is missing, or is one for other nodes: that would switch the wrong machine.
    if (tasks.length === level.devices.length && tasks.length > 0) ways.push(tasks);
  }
  return ways;
}
