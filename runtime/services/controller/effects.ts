// Configuration, effects and per-step context of the controller.

import type { Element } from "../../kernel/cib/element.ts";
import type { BugInjection } from "../../kernel/injected-bug.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeRequest, LogSnapshot } from "../../kernel/messages.ts";
import { type Configuration, configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";
import type { OperationDigest } from "../executor/history.ts";
import type { FenceOrder, FenceRecord } from "../fencer/types.ts";
import type {
  ClusterEvent,
  DisturbingPlan,
  OwnEvent,
  Plan,
  PlanRequest,
  RequestOutcome,
  ServiceMessage,
} from "../messages.ts";
import type { UntimedEvent } from "../node-events.ts";
import type { OperationResult } from "../operation.ts";
import type { Schedule, ScheduleOptions } from "../scheduler/result.ts";
import type { ConfiguredNode } from "./status/node-states.ts";
import type { StatusWriter } from "./status/status-writer.ts";

export type Scheduler = (cib: Element, options: ScheduleOptions) => Schedule & Plan;

/** The voters according to this node's configuration. */
export interface WantedVoters {
  readonly votes: ReadonlyMap<NodeId, number>;
  /** The minimum expected votes, configured or committed. */
  readonly expectedVotes: (cib: Element) => number | undefined;
  /** With two votes, each node can go on alone. */
  readonly twoNode?: boolean;
  /** An arbiter should have a vote if the total is even. */
  readonly arbiter?: { readonly cluster: string };
}

export interface ControllerConfig extends BugInjection {
  readonly self: NodeId;
  readonly nodes: readonly ConfiguredNode[];
  readonly voters?: WantedVoters;
  readonly schedule: Scheduler;
  readonly plansInBackground?: ((cib: Element) => boolean) | undefined;
  readonly storedLog?: () => LogSnapshot;
  readonly md5Hex: (text: string) => string;
  readonly digest: OperationDigest;
  readonly runId: string;
  readonly timeZoneOffsetMinutes: ZoneOffset;
}

export type ControllerEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: ServiceMessage }
  | { readonly type: "change"; readonly request: ChangeRequest }
  | ({ readonly type: "fence" } & FenceOrder)
  /** The target incarnation has ended and a later one is a member, which must not be fenced in its place. */
  | { readonly type: "fence-needless"; readonly target: string }
  | { readonly type: "fenced"; readonly node: NodeId; readonly incarnation: Incarnation }
  /** An operator has confirmed that a node is off, which counts as a fence. */
  | { readonly type: "fence-confirmed"; readonly record: FenceRecord }
  | {
      readonly type: "request-answer";
      readonly to: NodeId;
      readonly requestId: string;
      readonly outcome: RequestOutcome;
    }
  | { readonly type: "event"; readonly event: OwnEvent }
  | PlanRequest
  | DisturbingPlan;

export interface ControllerContext {
  readonly config: ControllerConfig;
  readonly writer: StatusWriter;
  readonly nowMs: number;
  readonly epochMs: number;
  readonly primary: boolean;
  /** Resources may start: the view is primary, or in the unfenced mode. */
  readonly runsServices: boolean;
  emit(effect: ControllerEffect): void;
  report(event: UntimedEvent): void;
  /** For an event whose code contains the name of an operation, which the configuration chooses. */
  reportOperation(event: Omit<ClusterEvent, "epochMs" | "kind">): void;
  /** Undefined unless the node is a member that may run resources. */
  incarnationOf(id: NodeId): Incarnation | undefined;
  /** 0 unless the node is a member. */
  featureLevelOf(id: NodeId): number;
  replan(reason: string): void;
  /** A result has been written. `before`: the CIB without it. */
  onResult(result: OperationResult, isFault: boolean, before: Element): void;
}

/** Looks up a configured node by name or id. */
export function nodeNamed(config: ControllerConfig, name: string | undefined): ConfiguredNode | undefined {
  return config.nodes.find((node) => node.name === name || `${node.id}` === name);
}

export function nodeName(config: ControllerConfig, id: NodeId): string {
  return config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
}

export function configurationOf({ writer, epochMs, config }: ControllerContext): Configuration {
  return configurationAt(writer.working, momentAt(epochMs, config.timeZoneOffsetMinutes));
}
