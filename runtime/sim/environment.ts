// The interfaces that a simulation provides to a simulated process: its machine, and the rest of the cluster.

import type { KernelInitial } from "../kernel/kernel.ts";
import type { Machine } from "../kernel/machine.ts";
import type { Datagram } from "../kernel/membership/datagram.ts";
import type { ChainPosition, Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { ChangeOutcome, LogSnapshot } from "../kernel/messages.ts";
import type { SbdSlotOrder } from "../kernel/watchdog/types.ts";
import type { Findings } from "../services/alerts/problems/findings.ts";
import type { ProblemEntry } from "../services/alerts/problems/list.ts";
import type {
  AgentCall,
  AgentOutcome,
  AlertCall,
  AlertOutcome,
  DeviceCall,
  DeviceOutcome,
  PluginCalls,
} from "../services/calls.ts";
import type { FencingMemory } from "../services/fencer/memory.ts";
import type { NodeEffect, NodeInput, RequestOutcome } from "../services/messages.ts";
import type { RosterOrder } from "../services/roster/contract.ts";
import type { TicketSnapshot } from "../services/tickets/snapshot.ts";
import type { Clock } from "./clock.ts";
import type { MessageCodec } from "./codec.ts";
import type { Disk } from "./disk.ts";
import type { Links } from "./links.ts";
import type { Network } from "./network.ts";
import type { NodeFacts, Observation } from "./observations.ts";
import type { ProcessOptions } from "./options.ts";
import type { EventQueue } from "./queue.ts";
import type { Random } from "./random.ts";
import type { Watchdog } from "./watchdog.ts";

/** The kernel and services of a node, or the kernel alone. */
export interface SimNode extends Machine<NodeInput, NodeEffect> {
  readonly chain: ChainPosition;
  readonly stored: LogSnapshot;
}

export interface AgentHost {
  /** Exactly one outcome follows, unless the process exits first. */
  perform(call: AgentCall, respond: (outcome: AgentOutcome) => void): void;
  /** An aborted call still has an outcome. */
  abort(id: number): void;
  /** All services were killed. */
  killed(): void;
}

export interface SinkHost {
  underWay(sink: string): readonly AlertCall[];
  perform(call: AlertCall, respond: (outcome: AlertOutcome) => void): void;
  abort(id: number, why: string): void;
}

/** The shared SBD disk. */
export interface SbdHost {
  /** Clears a message that was meant for an earlier incarnation. */
  clear(node: string, incarnation: Incarnation): void;
  read(node: string, respond: (isResetRequested: boolean) => void): void;
  write(by: string, order: SbdSlotOrder, respond: (problem: string | undefined) => void): void;
}

/** A machine's node list and keys. */
export interface SettingsHost {
  readonly peers: readonly NodeId[];
  perform(order: RosterOrder): void;
}

/** The simulated computer on which a member's process runs. */
export interface SimMachine extends NodeFacts {
  readonly random: Random;
  readonly clock: Clock;
  readonly boots: number;
  readonly disk: Disk;
  readonly agents: AgentHost;
  readonly watchdog?: Watchdog;
  readonly sinks: SinkHost | undefined;
  /** If absent, the machine's files list all nodes, and never change. */
  readonly settings?: SettingsHost;
  /** If absent, the tickets do not survive the process. */
  saveTickets?(snapshot: TicketSnapshot): void;
  /** If absent, the memory of fencing does not survive the process. */
  saveFencingMemory?(memory: FencingMemory): void;
  /** If absent, the list of problems does not survive the process. */
  saveProblems?(entries: readonly ProblemEntry[]): void;
  /** If absent, no recipient gets a notice. */
  findProblems?(respond: (findings: Findings) => void): void;
  switchPower(power: "on" | "off", why: string): void;
  /** `clean`: the process left the cluster first. */
  processEnds(clean: boolean, why: string): void;
}

export interface SimEnvironment {
  readonly queue: EventQueue;
  /** The settings of the simulation. With `rings`, a simulated backend supplies the views. */
  readonly dials: ProcessOptions & { readonly network: { readonly links: number }; readonly rings?: object };
  readonly nodes: readonly { readonly id: NodeId }[];
  readonly network: Network;
  readonly links: Links;
  readonly codec: MessageCodec;
  /** Set to pass everything through the real codecs. */
  readonly wire: { readonly fragmentBytes: number; datagram(datagram: Datagram): Datagram } | undefined;
  readonly slots?: SbdHost | undefined;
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
          respond: (outcome: PluginCalls["arbiter"]["outcome"]) => void,
        ): void;
      }
    | undefined;
  createNode(computer: SimMachine, incarnation: Incarnation, initial: KernelInitial): SimNode;
  callDevice(by: SimMachine, call: DeviceCall, respond: (outcome: DeviceOutcome) => void): void;
  observe(observation: Observation): void;
  /** Adds a line to the trace. */
  note(who: string, text: string): void;
  /** Reports a violated invariant. */
  violation(checker: string, text: string): void;
}

/** Strips the instance number of a clone. */
export function baseName(resource: string): string {
  const colon = resource.lastIndexOf(":");
  return colon > 0 && /^\d+$/.test(resource.slice(colon + 1)) ? resource.slice(0, colon) : resource;
}
