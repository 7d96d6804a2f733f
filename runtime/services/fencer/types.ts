// Types that the fencer exchanges with the controller and with other nodes.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { DeviceCall } from "../calls.ts";
import type { fenceRecordSchema, fencerMessageSchemas, fencesUnderWaySchema } from "../wire/fencer.ts";
import type { Infer } from "../wire/fields.ts";
import type { FenceDevice } from "./device.ts";

export type FenceAction = FenceRecord["action"];

/** A request to fence a node, from the plan or from an operator. */
export interface FenceOrder {
  readonly target: string;
  readonly action: FenceAction;
  /** The default timeout of each device (stonith-timeout). */
  readonly timeoutMs: number;
  /** priority-fencing-delay, added to the device's own delay. */
  readonly delayMs: number;
  /** The cause as a clause. For a node that is merely lost, the fencer finds a better one (causes.ts). */
  readonly why: string;
  /** The code of the cause. */
  readonly code?: string;
  /** The incarnation that the cause refers to; default: the latest. */
  readonly life?: Incarnation;
  /** True if `delayMs` decides the fence race, even if it is 0. The default delay then does not apply. */
  readonly isDecided?: boolean;
  /** Requested by an operator, so there is no fence race. */
  readonly byHand?: true;
  /** Node attributes to set after unfencing, with the digests of its parameters. */
  readonly letInWith?: Readonly<Record<string, string>>;
}

/** An entry of the fence history. */
export interface FenceRecord extends Infer<typeof fenceRecordSchema> {}

/** The answer to an operator who has requested this fence. */
export function outcomeText({ target, action, device, text }: FenceRecord, ok: boolean): string {
  if (!ok) return `Fencing of ${target} failed: ${text ?? "no reason given"}.`;
  return `${target} was read as ${action === "on" ? "on" : "off"} by ${device ?? "its device"}.`;
}

/** One device of a fencing level. */
export interface LevelEntry {
  readonly device: FenceDevice;
}

/** The devices of a level, as records and messages name them. */
export function deviceIds(level: readonly LevelEntry[]): string {
  return level.map(({ device }) => device.id).join(",");
}

/** These devices reported the incarnation as off, but it is alive. */
export interface StillAlive {
  readonly type: "still-alive";
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly device: string;
  readonly text: string;
  /** The incarnation is not expected to terminate any more, and is treated like any member from here on. */
  readonly isStaying: boolean;
}

export type PendingPowerOn = FencesUnderWay["powerOns"][number];

/** The cause of a pending or upcoming fence. */
export type AnnouncedFence = FencesUnderWay["causes"][number];

/** The coordinator's report to the members (peers.ts). */
export interface FencesUnderWay extends Infer<typeof fencesUnderWaySchema> {}

/** Messages between fencers. */
export type FencerMessage = Infer<(typeof fencerMessageSchemas)[number]>;

/** A device that a fence or power-on uses against `target`, for at most `forMs`. */
export type DeviceUse = Pick<DeviceCall, "device" | "target"> & { readonly forMs: number };

/** Tells the plugin host to keep monitors off these devices' BMCs. Replaces the previous list. */
export interface DevicesInUse {
  readonly type: "devices-in-use";
  readonly uses: readonly DeviceUse[];
}
