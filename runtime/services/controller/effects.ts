// What the controller's parts give out, and the surroundings that they share while this node is the coordinator.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeRequest } from "../../kernel/messages.ts";
import type { Plantable } from "../../kernel/planted-fault.ts";
import { type Configuration, configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";
import type { OperationDigest } from "../executor/history.ts";
import type { FenceOrder, FenceRecord } from "../fencer/terms.ts";
import type { ClusterEvent, DisturbingPlan, Plan, PlanWish, RequestOutcome, ServiceMessage } from "../messages.ts";
import type { Schedule, ScheduleOptions } from "../scheduler/result.ts";
import type { ConfiguredNode } from "./status/node-states.ts";
import type { StatusWriter } from "./status/status-writer.ts";

/** The scheduler, as its caller provides it. */
export type Scheduler = (cib: Element, options: ScheduleOptions) => Schedule & Plan;

/** Whose votes are to count, by the configuration of this node; absent: that is nobody's business here. */
export interface WantedVoters {
  readonly votes: ReadonlyMap<NodeId, number>;
  /** The fewest votes that the cluster must expect, given in the configuration or committed. */
  readonly expectedVotes: (cib: Element) => number | undefined;
  /** An arbiter is to have a vote where the others can be halved. */
  readonly arbiter?: { readonly cluster: string };
}

export interface ControllerConfig extends Plantable {
  readonly self: NodeId;
  readonly nodes: readonly ConfiguredNode[];
  readonly voters?: WantedVoters;
  readonly schedule: Scheduler;
  readonly plansAside?: ((cib: Element) => boolean) | undefined;
  readonly md5Hex: (text: string) => string;
  readonly digest: OperationDigest;
  readonly runId: string;
  readonly timeZoneOffsetMinutes: ZoneOffset;
}

export type ControllerEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: ServiceMessage }
  | { readonly type: "change"; readonly request: ChangeRequest }
  | ({ readonly type: "fence" } & FenceOrder)
  /** The life that was to be fenced is over, and a later one is a member: it is not to be killed in its place. */
  | { readonly type: "fence-needless"; readonly target: string }
  /** A life of a node was read as off. */
  | { readonly type: "fenced"; readonly node: NodeId; readonly incarnation: Incarnation }
  /** A person answers for it that a node is off, which counts like a fence. */
  | { readonly type: "fence-confirmed"; readonly record: FenceRecord }
  | {
      readonly type: "request-answer";
      readonly to: NodeId;
      readonly requestId: string;
      readonly outcome: RequestOutcome;
    }
  | { readonly type: "event"; readonly event: ClusterEvent }
  | PlanWish
  | DisturbingPlan;

/** What the parts of the controller have in common during one step. */
export interface ControllerContext {
  readonly config: ControllerConfig;
  readonly writer: StatusWriter;
  readonly nowMs: number;
  readonly epochMs: number;
  readonly primary: boolean;
  emit(effect: ControllerEffect): void;
  tell(event: Omit<ClusterEvent, "epochMs">): void;
  /** The life of a node that is a member and not off; undefined for all others. */
  incarnationOf(id: NodeId): Incarnation | undefined;
  /** A new plan is needed, because of this. */
  replan(reason: string): void;
}

/** A configured node by its name or its id. */
export function nodeNamed(config: ControllerConfig, name: string | undefined): ConfiguredNode | undefined {
  return config.nodes.find((node) => node.name === name || `${node.id}` === name);
}

export function nodeName(config: ControllerConfig, id: NodeId): string {
  return config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
}

/** The configuration as it holds now. */
export function configurationOf({ writer, epochMs, config }: ControllerContext): Configuration {
  return configurationAt(writer.working, momentAt(epochMs, config.timeZoneOffsetMinutes));
}
