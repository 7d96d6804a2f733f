// Configuration of the node state machine.

import type { Element } from "../kernel/cib/element.ts";
import type { KernelConfig } from "../kernel/kernel.ts";
import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { RestartReport } from "../model/fencing/restarts.ts";
import type { ZoneOffset } from "../model/values/iso8601.ts";
import type { ProblemEntry } from "./alerts/problems/list.ts";
import type { ResourceIdentity } from "./calls.ts";
import type { Scheduler, WantedVoters } from "./controller/effects.ts";
import type { FencingMemory } from "./fencer/memory.ts";
import type { MachineObservers } from "./observers.ts";
import type { StartRecord } from "./start-records/records.ts";
import type { TicketSnapshot } from "./tickets/snapshot.ts";

export interface NodeMachineConfig {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  /** All configured nodes, including this one. Updated in place, between steps. */
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly kernel: Omit<KernelConfig, "self" | "eras" | "mergeNodeState">;
  readonly observers: MachineObservers;
  readonly schedule: Scheduler;
  /** Selects the CIBs that are planned in the background, by the effect `plan`. Default: none. */
  readonly plansInBackground?: (cib: Element) => boolean;
  /** Enables the effect `wake-agents`, which prepares a member's agents before resources move there. */
  readonly hasIdleAgents?: boolean;
  /** The host publishes surveys, in which the node lists the data of services. */
  readonly hasSurveys?: boolean;
  readonly voters?: WantedVoters;
  readonly md5Hex: (text: string) => string;
  /** The cluster's name, for alerts. */
  readonly cluster?: string;
  /** In [0, 1), for fencing delays. */
  readonly random: () => number;
  readonly detectionTimeoutMs: number;
  /** A UUID that identifies this incarnation in transition keys. */
  readonly runId: string;
  /**
   * Identifies the machine and its boot, as MACHINE.BOOT. Another boot of the same machine proves that nothing of an
   * earlier incarnation still runs.
   */
  readonly boot?: string | undefined;
  /** The resources that earlier incarnations have started in this boot, and not seen stopped. */
  readonly recorded?: readonly ResourceIdentity[];
  /** What the node knows of its restarts in this boot (run-log.ts). Without it, the node is fenced after a crash. */
  readonly restart?: RestartReport | undefined;
  /** The present start records, by resource. Only a fenced node reads them, to stop its services. */
  readonly startRecords?: () => readonly (readonly [string, StartRecord])[];
  /** The fencing state that earlier incarnations have saved in this boot. */
  readonly fencingMemory?: FencingMemory | undefined;
  /** The tickets that the last incarnation has saved. */
  readonly tickets?: TicketSnapshot | undefined;
  /** The list of problems that the last incarnation has saved. */
  readonly problems?: readonly ProblemEntry[] | undefined;
  /** This node's release, for the status. */
  readonly version?: string | undefined;
  /** The wall clock at the start; updated by the input `wall-clock`. */
  readonly epochMs: number;
  readonly timeZoneOffsetMinutes?: ZoneOffset;
  /** Enables timer coalescing for recurring monitors. */
  readonly gatherMonitors?: boolean;
}
