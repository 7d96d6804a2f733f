// Observations of a simulated cluster for its checkers: the ground truth on each machine, and what each node reports
// and does.

import type { Element } from "../kernel/cib/element.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation, NodeId, View } from "../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, QuorumState, StoreRecord } from "../kernel/messages.ts";
import type { AgentCall, AgentOutcome, AlertCall, AlertOutcome, DeviceCall } from "../services/calls.ts";
import type { ClusterEvent, Message } from "../services/messages.ts";
import type { Ownership } from "../services/remote/contract.ts";

/** A `failed` resource may still be running. */
export type ResourceState = "stopped" | "running" | "promoted" | "failed";

/** The ground truth of one machine. */
export interface NodeFacts {
  readonly id: NodeId;
  readonly name: string;
  readonly power: "on" | "off";
  /** A remote or guest node. */
  readonly isRemote?: true;
  /** The Systole process, if one runs. */
  readonly life: ProcessFacts | undefined;
  state(resource: string): ResourceState;
  /** Includes failed resources. */
  active(): readonly string[];
}

export interface ProcessFacts {
  readonly incarnation: Incarnation;
  /** Undefined while it is stopped or hung. */
  readonly runningSinceMs: number | undefined;
  readonly isAskedToStop?: boolean;
  /** As last reported. */
  readonly view: View | undefined;
  readonly standing: QuorumState | undefined;
  readonly cib: Element | undefined;
}

export interface Actor {
  readonly node: NodeFacts;
  readonly incarnation: Incarnation;
}

export type Observation =
  | (Actor & { readonly seen: "started" })
  /** `clean`: it left the cluster and exited by itself. */
  | (Actor & { readonly seen: "ended"; readonly clean: boolean; readonly why: string })
  | { readonly seen: "power"; readonly node: NodeFacts; readonly power: "on" | "off"; readonly why: string }
  | (Actor & { readonly seen: "view"; readonly view: View })
  | (Actor & { readonly seen: "standing"; readonly standing: QuorumState })
  | (Actor & { readonly seen: "event"; readonly event: ClusterEvent })
  | (Actor & { readonly seen: "cib"; readonly cib: Element })
  /** A CIB in an established primary view. A CIB that is seen in any other view may never become valid. */
  | (Actor & { readonly seen: "committed"; readonly cib: Element })
  | (Actor & { readonly seen: "send"; readonly to: NodeId; readonly message: Message })
  /** A write has begun. From now on, any prefix of the records may be on disk. */
  | (Actor & { readonly seen: "persisting"; readonly records: readonly StoreRecord[] })
  /** The disk has confirmed the write. */
  | (Actor & { readonly seen: "persisted"; readonly records: readonly StoreRecord[] })
  /** `others`: the unfinished calls for the same resource on this node. */
  | (Actor & {
      readonly seen: "agent-call";
      readonly resource: string;
      readonly call: AgentCall;
      readonly others: readonly AgentCall[];
    })
  | (Actor & {
      readonly seen: "agent-answer";
      readonly resource: string;
      readonly call: AgentCall;
      readonly outcome: AgentOutcome;
    })
  /** A member sends a call to a remote node. */
  | (Actor & { readonly seen: "link-call"; readonly call: AgentCall })
  /** A daemon confirms an owner. `isSaved`: the ownership is on disk, so the daemon's next incarnation will know it. */
  | {
      readonly seen: "remote-attached";
      readonly node: NodeFacts;
      readonly ownership: Ownership;
      readonly isSaved: boolean;
    }
  /** A daemon begins a call. `sender`: the ownership that was claimed on the link over which the call came. */
  | (Actor & { readonly seen: "remote-call"; readonly call: AgentCall; readonly sender: Ownership | undefined })
  /** `others`: the unfinished calls for the same recipient on this node. */
  | (Actor & { readonly seen: "alert-call"; readonly call: AlertCall; readonly others: readonly AlertCall[] })
  | (Actor & { readonly seen: "alert-answer"; readonly call: AlertCall; readonly outcome: AlertOutcome })
  /**
   * The ground truth of a service has changed. `copies`: how many are active on that machine, if it can have several.
   */
  | {
      readonly seen: "resource";
      readonly node: NodeFacts;
      readonly resource: string;
      readonly state: ResourceState;
      readonly copies?: number;
    }
  /** Something has happened that justifies a fence of this machine, even while it is reachable. */
  | { readonly seen: "fence-cause"; readonly node: NodeFacts; readonly why: string }
  | { readonly seen: "change-asked"; readonly request: ChangeRequest; readonly register: RegisterWrite | undefined }
  /** A change was submitted to a node, possibly as a retry. */
  | { readonly seen: "change-sent"; readonly requestId: string; readonly node: NodeFacts }
  | { readonly seen: "change-answered"; readonly requestId: string; readonly outcome: ChangeOutcome }
  /** An increment of a transient attribute of this incarnation. */
  | (Actor & { readonly seen: "increment-acknowledged"; readonly name: string })
  /** The recovered state, which may include unconfirmed writes. */
  | { readonly seen: "store-opened"; readonly node: NodeFacts; readonly initial: KernelInitial }
  /** The store was destroyed or corrupted. */
  | { readonly seen: "store-lost"; readonly node: NodeFacts }
  /** Access to the shared storage has changed. */
  | { readonly seen: "access"; readonly node: NodeFacts; readonly hasAccess: boolean }
  /** An operator is about to add a machine, or was told that it is removed. */
  | { readonly seen: "listed"; readonly node: NodeFacts; readonly isListed: boolean }
  | { readonly seen: "device-call"; readonly node: NodeFacts; readonly call: DeviceCall }
  /** Fault injection has stopped and everything is repaired. */
  | { readonly seen: "healed" }
  /** The time to converge is over. */
  | { readonly seen: "end" }
  /** A simulated second has passed. */
  | { readonly seen: "second" };

export interface RegisterWrite {
  readonly register: number;
  readonly value: number;
}
