// Configuration, inputs and effects of the fencer.

import type { Element } from "../../kernel/cib/element.ts";
import type { Tick } from "../../kernel/machine.ts";
import type { Departure, Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeIncarnation } from "../../kernel/messages.ts";
import type { Moment } from "../../model/cib/moment.ts";
import type { PluginAbort, PluginCall, PluginOutcome } from "../calls.ts";
import type { Cause } from "../transition.ts";
import type { DevicesInUse, FenceAction, FenceOrder, FenceRecord, FencerMessage, StillAlive } from "./types.ts";

/** The default delays of a fence race, for the node with the lower id and for the one with the higher id. */
export interface RaceDelays {
  readonly lowerMs: number;
  readonly higherMs: number;
}

export interface FencerConfig {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  readonly nextCallId: () => number;
  /** The current delays of the fence race, or undefined if there can be no race (fence-race.ts). */
  readonly raceDelays?: (cib: Element) => RaceDelays | undefined;
  /** From the node's memory (memory.ts). */
  readonly isPeerRebooting?: boolean | undefined;
}

/** A view is established, with this coordinator. */
export interface Established {
  readonly type: "established";
  readonly coordinator: NodeId;
  readonly primary: boolean;
}

export type FencerInput =
  | Tick
  | ({ readonly type: "fence" } & FenceOrder)
  | { readonly type: "cib"; readonly cib: Element; readonly moment?: Moment }
  | { readonly type: "members"; readonly members: readonly NodeIncarnation[]; readonly gone?: readonly Departure[] }
  | Established
  /** The network thread's verdict on an incarnation that was read as off. */
  | { readonly type: "watched"; readonly node: NodeId; readonly incarnation: Incarnation; readonly heard: boolean }
  /** Drops a fence: the target incarnation has certainly ended, and a later one is a member. */
  | { readonly type: "needless"; readonly target: string; readonly why: string }
  /** An operator has restored trust in a device, or in all. */
  | { readonly type: "trust"; readonly device?: string }
  /** The outcome of a device call that the node `by` has made. */
  | (PluginOutcome<"fence-device"> & { readonly by: NodeId })
  | Extract<FencerMessage, { readonly type: "fence-records" }>
  | (Extract<FencerMessage, { readonly type: "fences-under-way" }> & { readonly from: NodeId })
  /** A node announces that this incarnation exits without stopping its services. */
  | { readonly type: "node-failing"; readonly node: NodeId; readonly incarnation: Incarnation; readonly cause: Cause }
  /** An operator has confirmed that the node is off. */
  | { readonly type: "fence-confirmed"; readonly record: FenceRecord }
  | { readonly type: "wall-clock"; readonly epochMs: number };

export type FencerEffect =
  /** A device call for the member `node` to make. */
  | (PluginCall<"fence-device"> & { readonly node: NodeId })
  | (PluginAbort<"fence-device"> & { readonly node: NodeId })
  | { readonly type: "send"; readonly to: NodeId; readonly message: FencerMessage }
  | DevicesInUse
  | { readonly type: "fence-begins"; readonly target: string; readonly action: FenceAction; readonly why: string }
  /** The requested power state was confirmed, or every device has failed. */
  | {
      readonly type: "fence-outcome";
      readonly record: FenceRecord;
      readonly ok: boolean;
      /** The last incarnation that the fence ended, or 0. */
      readonly life: Incarnation;
    }
  /** The target rejoined before anything was switched. */
  | { readonly type: "fence-dropped"; readonly target: string }
  /** Asks the network thread whether the incarnation still sends heartbeats. The input "watched" answers. */
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  | StillAlive
  /** For the node's memory (peer-reboot.ts). */
  | { readonly type: "peer-reboot"; readonly isUnfinished: boolean }
  | {
      readonly type: "fence-note";
      readonly target: string;
      readonly text: string;
      readonly severity: "info" | "warning" | "error";
    };
