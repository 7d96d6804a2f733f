// Inputs and reports of the watchdog lease, and the split of the self-fencing timeout into lease and device timeout.

import type { Incarnation, NodeId, ViewId } from "../membership/view.ts";

/** The votes that another partition could gather. */
export interface OtherPartition {
  readonly votes: readonly { readonly id: NodeId; readonly votes: number }[];
  /** The votes of the whole cluster. More than half of them are a quorum. */
  readonly all: number;
  /** Which exact half has quorum: any, none, or the one containing this node id. */
  readonly half: "any" | "none" | NodeId;
}

/** The conditions for feeding the watchdog. */
export interface WatchdogTerms {
  /** Grows with each change of the terms. `LeaseStatus` repeats it. */
  readonly number: number;
  /**
   * The number of the first terms since the device was last disarmed. A change of it voids earlier reads of the slot.
   */
  readonly firstNumber: number;
  /** An earlier incarnation has armed the device, so a reset request for that one still applies. */
  readonly isInherited?: boolean;
  /** The others count this node as off after this time. */
  readonly totalMs: number;
  /** The primary view of this node. Without one, nothing renews the lease. */
  readonly view?: ViewId;
  readonly otherPartition: OtherPartition;
  /** Nothing runs here, and nothing starts until new terms are acknowledged. */
  readonly idle: boolean;
  /** The shared disk with this node's SBD slot. */
  readonly disk?: string;
  /** Others fence this node through the disk, so a clear slot holds the lease. */
  readonly usesDisk: boolean;
  /** A reset was requested and is unconditional. */
  readonly resetRequested: boolean;
}

/** The result of reading this node's SBD slot. */
export interface SbdSlotReading {
  readonly beganMs: number;
  readonly isResetRequested: boolean;
}

/** The lease status under the terms with this number. */
export interface LeaseStatus {
  readonly number: number;
  /** The lease holds: no other partition can have counted this node as off. */
  readonly held: boolean;
  readonly resetRequested: boolean;
  /** This node polls its SBD slot, and obeys what is written from now on. */
  readonly readsSlot: boolean;
  /** The terms name a disk, and no read of the slot has succeeded for the length of a lease. */
  readonly hasLostDisk?: boolean;
}

/** Arms the watchdog; without terms, disarms it. */
export interface WatchdogOrder {
  readonly type: "watchdog";
  readonly terms?: WatchdogTerms;
  readonly timeoutMs: number;
}

/** Writes a reset message into a node's SBD slot. */
export interface SbdSlotOrder {
  readonly type: "slot-write";
  readonly callId: number;
  readonly disk: string;
  readonly node: string;
  /** After this time the write has failed, and must not begin. */
  readonly timeoutMs: number;
  /** The incarnation to reset, if known. A later one that finds the message at its start clears it. */
  readonly incarnation?: Incarnation;
}

/** The result of arming. The device may choose another timeout than requested. */
export type WatchdogDevice = { readonly timeoutMs: number } | { readonly problem: string };

export type WatchdogReport =
  | ({ readonly type: "watchdog-word" } & LeaseStatus)
  | { readonly type: "watchdog-device"; readonly device: WatchdogDevice }
  /** `problem`: why the write failed. */
  | { readonly type: "slot-written"; readonly callId: number; readonly problem?: string };

/** Upper bound on the relative drift of two machines' clocks. */
const CLOCK_DRIFT = 0.01;
/** The device may fire this much later than its timeout. */
const DEVICE_SLACK_MS = 500;

/** The timeout to request from the device: a fifth of the total, in whole seconds as devices require. */
export function deviceTimeoutMs(totalMs: number): number {
  return Math.max(1, Math.floor(totalMs / 5_000)) * 1_000;
}

/**
 * How long a node may run resources after a grant. The device timeout is subtracted twice, because a feeding can be
 * delayed by that long after the decision.
 */
export function leaseMs(totalMs: number, timeoutMs: number): number {
  return totalMs * (1 - 2 * CLOCK_DRIFT) - 2 * timeoutMs - DEVICE_SLACK_MS;
}

/** The lease must outlast the detection timeout by this factor, so that the others can form a view first. */
const DETECTIONS_IN_LEASE = 3;

export function isLeaseLongEnough(totalMs: number, timeoutMs: number, detectionTimeoutMs: number): boolean {
  return leaseMs(totalMs, timeoutMs) >= DETECTIONS_IN_LEASE * detectionTimeoutMs;
}

/**
 * The shortest total timeout, from `totalMs` on in steps of a second, that leaves a long enough lease. `timeoutMs` is
 * the shortest timeout that the device accepts.
 */
export function leastTotalMs(totalMs: number, detectionTimeoutMs: number, timeoutMs = 0): number {
  let leastMs = totalMs;
  while (!isLeaseLongEnough(leastMs, Math.max(timeoutMs, deviceTimeoutMs(leastMs)), detectionTimeoutMs))
    leastMs += 1_000;
  return leastMs;
}
