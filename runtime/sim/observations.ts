// What happens in a simulated cluster, seen from outside: what is true on every computer, and what each node says and does.

import type { Element } from "../kernel/cib/element.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation, NodeId, View } from "../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, Standing, StoreRecord } from "../kernel/messages.ts";
import type { AgentCall, AgentOutcome, AlertCall, AlertOutcome, DeviceCall } from "../services/calls.ts";
import type { Message } from "../services/messages.ts";

/** What a resource is on a computer; `failed` runs, or half of it. */
export type ResourceState = "stopped" | "running" | "promoted" | "failed";

/** One computer, as it truly is. */
export interface NodeFacts {
  readonly id: NodeId;
  readonly name: string;
  readonly power: "on" | "off";
  /** Systole's process there; undefined when none runs. */
  readonly life: LifeFacts | undefined;
  state(resource: string): ResourceState;
  /** Names of what runs, well or badly. */
  active(): readonly string[];
}

/** One life of Systole's process. */
export interface LifeFacts {
  readonly incarnation: Incarnation;
  /** World time from which it has not been stopped or hung; undefined while it is. */
  readonly runningSinceMs: number | undefined;
  readonly isAskedToStop?: boolean;
  /** As it said last. */
  readonly view: View | undefined;
  readonly standing: Standing | undefined;
  readonly cib: Element | undefined;
}

/** Who acted. */
interface By {
  readonly node: NodeFacts;
  readonly incarnation: Incarnation;
}

/** Something happened. */
export type Observation =
  | (By & { readonly seen: "started" })
  /** `clean`: it left the cluster and ended by itself. */
  | (By & { readonly seen: "ended"; readonly clean: boolean; readonly why: string })
  | { readonly seen: "power"; readonly node: NodeFacts; readonly power: "on" | "off"; readonly why: string }
  | (By & { readonly seen: "view"; readonly view: View })
  | (By & { readonly seen: "standing"; readonly standing: Standing })
  | (By & { readonly seen: "cib"; readonly cib: Element })
  /** The same of a member of an established primary view: elsewhere a node may show what never becomes valid. */
  | (By & { readonly seen: "committed"; readonly cib: Element })
  | (By & { readonly seen: "send"; readonly to: NodeId; readonly message: Message })
  /** Given to the disk: from now on some of it may be there. */
  | (By & { readonly seen: "persisting"; readonly records: readonly StoreRecord[] })
  /** On disk now, as far as the node was told. */
  | (By & { readonly seen: "persisted"; readonly records: readonly StoreRecord[] })
  /** An agent was called while `others` of the same resource had not ended on this node. */
  | (By & {
      readonly seen: "agent-call";
      readonly resource: string;
      readonly call: AgentCall;
      readonly others: readonly AgentCall[];
    })
  | (By & {
      readonly seen: "agent-answer";
      readonly resource: string;
      readonly call: AgentCall;
      readonly outcome: AgentOutcome;
    })
  /** Somebody outside is being told something while `others` to the same recipient have not ended on this node. */
  | (By & { readonly seen: "alert-call"; readonly call: AlertCall; readonly others: readonly AlertCall[] })
  | (By & { readonly seen: "alert-answer"; readonly call: AlertCall; readonly outcome: AlertOutcome })
  /** The truth about a resource on a computer has changed. */
  | { readonly seen: "resource"; readonly node: NodeFacts; readonly resource: string; readonly state: ResourceState }
  | { readonly seen: "change-asked"; readonly request: ChangeRequest; readonly register: RegisterWrite | undefined }
  /** The request goes to a node, perhaps not for the first time. */
  | { readonly seen: "change-sent"; readonly requestId: string; readonly node: NodeFacts }
  | { readonly seen: "change-answered"; readonly requestId: string; readonly outcome: ChangeOutcome }
  /** What a process finds at its start: perhaps more than any process was told to be there. */
  | { readonly seen: "store-opened"; readonly node: NodeFacts; readonly initial: KernelInitial }
  /** What was on its disk is gone or spoilt. */
  | { readonly seen: "store-lost"; readonly node: NodeFacts }
  /** A computer has gained or lost its access to the shared storage. */
  | { readonly seen: "access"; readonly node: NodeFacts; readonly hasAccess: boolean }
  /** An operator is about to add a computer to the cluster, or was told that it is removed. */
  | { readonly seen: "listed"; readonly node: NodeFacts; readonly isListed: boolean }
  | { readonly seen: "device-call"; readonly node: NodeFacts; readonly call: DeviceCall }
  /** Faults have stopped and everything is repaired. */
  | { readonly seen: "healed" }
  /** The time to converge is over. */
  | { readonly seen: "end" }
  /** A second of the world has passed. */
  | { readonly seen: "second" };

/** A change that puts a number into a register. */
export interface RegisterWrite {
  readonly register: number;
  readonly value: number;
}
