// What one simulated process of Systole needs around it. Whoever simulates a cluster gives it a computer to live on and a world to act in.

import type { KernelInitial } from "../kernel/kernel.ts";
import type { Machine } from "../kernel/machine.ts";
import type { Datagram } from "../kernel/membership/datagram.ts";
import type { ChainPosition, Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { ChangeOutcome, LogSnapshot } from "../kernel/messages.ts";
import type { PlantedFault } from "../kernel/planted-fault.ts";
import type { SlotOrder } from "../kernel/watchdog/terms.ts";
import type {
  AgentCall,
  AgentOutcome,
  AlertCall,
  AlertOutcome,
  DeviceCall,
  DeviceOutcome,
  PluginCalls,
} from "../services/calls.ts";
import type { NodeEffect, NodeInput, RequestOutcome } from "../services/messages.ts";
import type { RosterOrder } from "../services/roster/contract.ts";
import type { Clock } from "./clock.ts";
import type { LifeDials } from "./dials.ts";
import type { Disk } from "./disk.ts";
import type { Post } from "./mailbag.ts";
import type { Network } from "./network.ts";
import type { NodeFacts, Observation } from "./observations.ts";
import type { EventQueue } from "./queue.ts";
import type { Random } from "./random.ts";

/** Kernel and services of a node, or the kernel alone. */
export interface Brain extends Machine<NodeInput, NodeEffect> {
  readonly chain: ChainPosition;
  /** What a backup holds. */
  readonly stored: LogSnapshot;
}

/** Performs the calls of resource agents. */
export interface AgentHost {
  /** Exactly one answer follows, unless the process ends before. */
  perform(call: AgentCall, answer: (outcome: AgentOutcome) => void): void;
  /** Ends a call; its outcome still comes. */
  abort(id: number): void;
  /** Nothing runs here any more. */
  killed(): void;
}

/** Delivers alerts. */
export interface SinkHost {
  underWay(sink: string): readonly AlertCall[];
  perform(call: AlertCall, answer: (outcome: AlertOutcome) => void): void;
  abort(id: number, why: string): void;
}

/** The watchdog of a computer. */
export interface WatchdogHost {
  readonly isArmed: boolean;
  arm(timeoutMs: number): void;
  feed(): void;
  disarm(): void;
}

/** A disk on which nodes tell one another to be reset. */
export interface SlotHost {
  /** Takes away what was meant for an earlier life of the node. */
  clear(node: string, incarnation: Incarnation): void;
  read(node: string, answer: (isDoomed: boolean) => void): void;
  write(by: string, order: SlotOrder, answer: (problem: string | undefined) => void): void;
}

/** The list of nodes and the keys of a computer. */
export interface SettingsHost {
  readonly peers: readonly NodeId[];
  perform(order: RosterOrder): void;
}

/** The computer that a process lives on. */
export interface Home extends NodeFacts {
  readonly random: Random;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly agents: AgentHost;
  /** Absent: it has none, and nobody asks for one. */
  readonly watchdog?: WatchdogHost;
  /** Absent: nobody is told of anything. */
  readonly sinks: SinkHost | undefined;
  /** Absent: its files list all nodes, and never change. */
  readonly settings?: SettingsHost;
  switchPower(power: "on" | "off", why: string): void;
  /** The process is gone. `clean`: it left the cluster before. */
  processEnds(clean: boolean, why: string): void;
}

/** The world that a process acts in. */
export interface Surroundings {
  readonly queue: EventQueue;
  readonly dials: LifeDials & { readonly network: { readonly links: number }; readonly rings?: object };
  readonly nodes: readonly { readonly id: NodeId }[];
  readonly network: Network;
  readonly mailbag: Post;
  /** Set when everything is to go through the real codecs. */
  readonly wire: { readonly fragmentBytes: number; datagram(datagram: Datagram): Datagram } | undefined;
  readonly planted?: PlantedFault | undefined;
  readonly slots?: SlotHost | undefined;
  /** Who asks for changes. */
  readonly operators: {
    answered(requestId: string, outcome: ChangeOutcome): void;
    requestAnswered?(requestId: string, outcome: RequestOutcome): void;
  };
  readonly arbiter:
    | {
        perform(
          node: NodeId,
          call: PluginCalls["arbiter"]["call"],
          timeoutMs: number,
          answer: (outcome: PluginCalls["arbiter"]["outcome"]) => void,
        ): void;
      }
    | undefined;
  makeBrain(computer: Home, incarnation: Incarnation, initial: KernelInitial): Brain;
  callDevice(by: Home, call: DeviceCall, answer: (outcome: DeviceOutcome) => void): void;
  observe(observation: Observation): void;
  /** A line of the trace. */
  note(who: string, text: string): void;
  /** Something that may never happen, and did. */
  violation(checker: string, text: string): void;
}

/** The name under which a resource is known on a node: an anonymous clone's instances are one there. */
export function baseName(resource: string): string {
  const colon = resource.lastIndexOf(":");
  return colon > 0 && /^\d+$/.test(resource.slice(colon + 1)) ? resource.slice(0, colon) : resource;
}
