// The data that the fencer exchanges with the controller and with the fencers of other nodes.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { DeviceCall } from "../calls.ts";
import type { Cause } from "../transition.ts";
import type { FenceDevice } from "./device.ts";

/** What a fence asks of the power. */
export type FenceAction = "off" | "on" | "reboot";

/** What a fence is asked to do. */
export interface FenceOrder {
  readonly target: string;
  readonly action: FenceAction;
  /** How long one device may take (stonith-timeout). */
  readonly timeoutMs: number;
  /** Wait before the first device (priority-fencing-delay), besides what the device is configured with. */
  readonly delayMs: number;
  /** The cause as a clause, and its code. For a node that is merely lost, the fencer finds a better one (causes.ts). */
  readonly why: string;
  readonly code?: string;
  /** The incarnation of the victim that the cause is about; absent: the latest. */
  readonly life?: Incarnation;
  /** It is decided by `delayMs`, also where that is 0, which of two nodes that fence each other is first. */
  readonly isDecided?: boolean;
  /** A person asks for it, so the other node does not do the same at this moment. */
  readonly byHand?: true;
  /** Node attributes that say with which parameters the node was let in to its storage, for when it was. */
  readonly letInWith?: Readonly<Record<string, string>>;
}

/** One fence, as `status` and the history show it. */
export interface FenceRecord {
  readonly target: string;
  readonly action: FenceAction;
  readonly state: "pending" | "done" | "failed";
  /** The device (or the devices of the level) that did it, or was tried last. */
  readonly device?: string;
  /** The node that called the device. */
  readonly by?: string;
  readonly epochMs: number;
  readonly durationMs?: number;
  /** Why it was asked for, or why it failed. */
  readonly text?: string;
  /** Why it was asked for. Only to members of level 5. */
  readonly cause?: Cause;
}

/** What is to be done to one device. */
export interface Task {
  readonly device: FenceDevice;
  readonly level: number;
}

/** This life counted as off, on the word of these devices, and lives. */
export interface StillAlive {
  readonly type: "still-alive";
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly device: string;
  readonly text: string;
  /** It was heard before, and has not ended since. */
  readonly isStaying: boolean;
}

/** A device that is to switch a fenced node on again. */
export interface PendingPowerOn {
  readonly target: string;
  readonly device: string;
  /** When its fence began. */
  readonly epochMs: number;
  /** What is left of the minimum off time. */
  readonly waitMs: number;
  readonly timeoutMs: number;
}

/** Why an incarnation of a node is fenced, or will have to be. */
export interface AnnouncedFence {
  readonly target: string;
  readonly life: Incarnation;
  readonly cause: Cause;
  /** The action, if an operator has asked for it. */
  readonly requested?: "off" | "reboot";
}

/** The coordinator's report to the members (peers.ts). */
export interface FencesUnderWay {
  readonly causes: readonly AnnouncedFence[];
  /** Devices that are switching a node, for `forMs` at most. */
  readonly uses: readonly { readonly target: string; readonly device: string; readonly forMs: number }[];
  readonly powerOns: readonly PendingPowerOn[];
}

/** Fencer to fencer. All but `fence-records` go only to members of level 5. */
export type FencerMessage =
  /** What the coordinator has fenced: new records as they come, and all it knows to those in a new view. To it: a member's confirmations. */
  | { readonly type: "fence-records"; readonly records: readonly FenceRecord[] }
  /** Replaces the report before it. */
  | ({ readonly type: "fences-under-way" } & FencesUnderWay)
  /** The sender ends now without stopping its services, and will have to be fenced. */
  | { readonly type: "node-failing"; readonly cause: Cause }
  /** The `device-call` of this number is not wanted any more. */
  | { readonly type: "device-abort"; readonly id: number; readonly why: string };

/** The feature level of the newer messages, of causes in records, and of timing in the outcomes of devices. */
export const FENCING_LEVEL = 5;

/** A device that a fence is using, somewhere in the cluster. */
export type DeviceUse = Pick<DeviceCall, "device" | "target"> & { readonly forMs: number };

/** For the host: monitors keep off the BMCs of these devices. Replaces the list before it. */
export interface DevicesInUse {
  readonly type: "devices-in-use";
  readonly uses: readonly DeviceUse[];
}
