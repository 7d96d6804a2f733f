// Types that the fencer exchanges with the controller and with other nodes.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { DeviceCall } from "../calls.ts";
import type { Cause } from "../transition.ts";
import type { FenceDevice } from "./device.ts";

export type FenceAction = "off" | "on" | "reboot";

export interface FenceOrder {
  readonly target: string;
  readonly action: FenceAction;
  /** Per device (stonith-timeout). */
  readonly timeoutMs: number;
  /** priority-fencing-delay, added to the device's own delay. */
  readonly delayMs: number;
  /** The cause as a clause. For a node that is merely lost, the fencer finds a better one (causes.ts). */
  readonly why: string;
  readonly code?: string;
  /** The incarnation that the cause refers to; default: the latest. */
  readonly life?: Incarnation;
  /** `delayMs` decides the fence race, even if it is 0. */
  readonly isDecided?: boolean;
  /** Requested by an operator, so there is no fence race. */
  readonly byHand?: true;
  /** Node attributes to set after unfencing, with the digests of its parameters. */
  readonly letInWith?: Readonly<Record<string, string>>;
}

/** An entry of the fence history. */
export interface FenceRecord {
  readonly target: string;
  readonly action: FenceAction;
  readonly state: "pending" | "done" | "failed";
  /** The devices of the level that succeeded or was tried last. */
  readonly device?: string;
  /** The node that called the device. */
  readonly by?: string;
  readonly epochMs: number;
  readonly durationMs?: number;
  /** The cause, or the reason for the failure. */
  readonly text?: string;
  readonly cause?: Cause;
}

/** One device of a fencing level. */
export interface Task {
  readonly device: FenceDevice;
  readonly level: number;
}

/** These devices reported the incarnation as off, but it is alive. */
export interface StillAlive {
  readonly type: "still-alive";
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly device: string;
  readonly text: string;
  /** It was found alive before, and has not terminated since. */
  readonly isStaying: boolean;
}

export interface PendingPowerOn {
  readonly target: string;
  readonly device: string;
  /** When its fence began. */
  readonly epochMs: number;
  /** The remaining minimum off time. */
  readonly waitMs: number;
  readonly timeoutMs: number;
}

/** The cause of a pending or upcoming fence. */
export interface AnnouncedFence {
  readonly target: string;
  readonly life: Incarnation;
  readonly cause: Cause;
  /** The action, if an operator requested it. */
  readonly requested?: "off" | "reboot";
}

/** The coordinator's report to the members (peers.ts). */
export interface FencesUnderWay {
  readonly causes: readonly AnnouncedFence[];
  /** Devices that are switching a node, for `forMs` at most. */
  readonly uses: readonly { readonly target: string; readonly device: string; readonly forMs: number }[];
  readonly powerOns: readonly PendingPowerOn[];
}

/** Messages between fencers. */
export type FencerMessage =
  /** From the coordinator: new records, or all of them in a new view. To it: a member's confirmations. */
  | { readonly type: "fence-records"; readonly records: readonly FenceRecord[] }
  /** Replaces the previous report. */
  | ({ readonly type: "fences-under-way" } & FencesUnderWay)
  /** The sender exits without stopping its services, and must be fenced. */
  | { readonly type: "node-failing"; readonly cause: Cause }
  /** Aborts the `device-call` with this id. */
  | { readonly type: "device-abort"; readonly id: number; readonly why: string };

export type DeviceUse = Pick<DeviceCall, "device" | "target"> & { readonly forMs: number };

/** Tells the host to keep monitors off these devices' BMCs. Replaces the previous list. */
export interface DevicesInUse {
  readonly type: "devices-in-use";
  readonly uses: readonly DeviceUse[];
}
