// What a node and its parts are made from.

import type { Element } from "../kernel/cib/element.ts";
import type { KernelConfig } from "../kernel/kernel.ts";
import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { Plantable } from "../kernel/planted-fault.ts";
import type { ZoneOffset } from "../model/values/iso8601.ts";
import type { Scheduler, WantedVoters } from "./controller/effects.ts";

/** How a node is set up. */
export interface NodeMachineConfig extends Plantable {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  /** All configured nodes, this one among them. Who changes this list does it in place, between two steps. */
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly kernel: Omit<KernelConfig, "self" | "mergeNodeState">;
  /** The scheduler (runtime/services/scheduler/schedule.ts). */
  readonly schedule: Scheduler;
  /** Whether plans of this CIB are asked for by the effect `plan` instead. Absent: never. */
  readonly plansAside?: (cib: Element) => boolean;
  readonly voters?: WantedVoters;
  readonly md5Hex: (text: string) => string;
  /** The cluster's name, for alerts. */
  readonly cluster?: string;
  /** A number from 0 up to 1, for random fencing delays. */
  readonly random: () => number;
  /** After which a silent node counts as lost. */
  readonly detectionTimeoutMs: number;
  /** Identifies this life of the node in transition keys: a UUID, 36 characters. */
  readonly runId: string;
  /**
   * MACHINE.BOOT: names the machine and this boot of it. A later life on the same machine with another boot proves that nothing of the earlier one runs any
   * more. Absent: not known.
   */
  readonly boot?: string | undefined;
  /** The release that this node runs, for the others' status. */
  readonly version?: string | undefined;
  /** Wall clock at the start, epoch milliseconds; afterwards the input `wall-clock` keeps it right. */
  readonly epochMs: number;
  readonly timeZoneOffsetMinutes?: ZoneOffset;
  /** Whether recurring monitors that are due at nearly the same time start together. */
  readonly gatherMonitors?: boolean;
}
