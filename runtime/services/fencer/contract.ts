// What the fencer is told, and what it wants done.

import type { Element } from "../../kernel/cib/element.ts";
import type { Tick } from "../../kernel/machine.ts";
import type { Departure, Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeLife } from "../../kernel/messages.ts";
import type { Plantable } from "../../kernel/planted-fault.ts";
import type { Moment } from "../../model/cib/moment.ts";
import type { PluginAbort, PluginCall, PluginOutcome } from "../calls.ts";
import type { Cause } from "../transition.ts";
import type { DuelWaits } from "./head-start.ts";
import type { DevicesInUse, FenceAction, FenceOrder, FenceRecord, FencerMessage, StillAlive } from "./terms.ts";

export interface FencerConfig extends Plantable {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  /** From 0 up to 1. */
  readonly random: () => number;
  /** Numbers for calls, unique on this node. */
  readonly nextCallId: () => number;
  /** See head-start.ts. Absent: none. */
  readonly duelWaits?: (cib: Element) => DuelWaits | undefined;
}

/** A member of the view. Without a level it has this node's. */
export type Member = NodeLife & { readonly featureLevel?: number };

/** A view is established. */
export interface Established {
  readonly type: "established";
  readonly coordinator: NodeId;
  readonly primary: boolean;
}

export type FencerInput =
  | Tick
  | ({ readonly type: "fence" } & FenceOrder)
  | { readonly type: "cib"; readonly cib: Element; readonly moment?: Moment }
  /** Who can call a device now. */
  | { readonly type: "members"; readonly members: readonly Member[]; readonly gone?: readonly Departure[] }
  | Established
  /** The pulse says whether a life that was read as off is silent, or lives. */
  | { readonly type: "watched"; readonly node: NodeId; readonly incarnation: Incarnation; readonly heard: boolean }
  /** The life that was to be fenced is over for certain, and a later one is there. */
  | { readonly type: "needless"; readonly target: string }
  /** Somebody has looked after a device, or after all. */
  | { readonly type: "trust"; readonly device?: string }
  /** `by`: the node that made the call. */
  | (PluginOutcome<"fence-device"> & { readonly by: NodeId })
  /** From the fencer of another node. */
  | Extract<FencerMessage, { readonly type: "fence-records" }>
  | (Extract<FencerMessage, { readonly type: "fences-under-way" }> & { readonly from: NodeId })
  /** This life ends without stopping its services. */
  | { readonly type: "node-failing"; readonly node: NodeId; readonly incarnation: Incarnation; readonly cause: Cause }
  /** An operator answers for it that the node is off. */
  | { readonly type: "fence-confirmed"; readonly record: FenceRecord }
  | { readonly type: "wall-clock"; readonly epochMs: number };

export type FencerEffect =
  /** `node`: who is to make the call. */
  | (PluginCall<"fence-device"> & { readonly node: NodeId })
  | (PluginAbort<"fence-device"> & { readonly node: NodeId })
  | { readonly type: "send"; readonly to: NodeId; readonly message: FencerMessage }
  | DevicesInUse
  | { readonly type: "fence-begins"; readonly target: string; readonly action: FenceAction; readonly why: string }
  /** Answers everybody who asked: the power was read as wanted, or every device has failed. */
  | {
      readonly type: "fence-outcome";
      readonly record: FenceRecord;
      readonly ok: boolean;
      /** The last life of the victim that ended with it; 0: none was known. */
      readonly life: Incarnation;
    }
  /** The victim is here again before anything was switched. */
  | { readonly type: "fence-dropped"; readonly target: string }
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  | StillAlive
  /** Worth telling, without being an answer. */
  | {
      readonly type: "fence-note";
      readonly target: string;
      readonly text: string;
      readonly severity: "info" | "warning" | "error";
    };
