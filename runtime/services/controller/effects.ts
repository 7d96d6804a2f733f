// The types that all parts of the controller share: its configuration, its effects, and the context of one step.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeRequest, LogSnapshot } from "../../kernel/messages.ts";
import type { QuorumRules } from "../../kernel/quorum/types.ts";
import { type Configuration, configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import type { Restart } from "../../model/fencing/restarts.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";
import { nodeName as memberName } from "../../model/values/wording.ts";
import type { OperationDigest } from "../executor/history.ts";
import type { FenceOrder, FenceRecord } from "../fencer/types.ts";
import type {
  ClusterEvent,
  DisturbingPlan,
  OwnEvent,
  Plan,
  PlanRequest,
  RequestAnswer,
  RequestOutcome,
  ServiceMessage,
  WakeAgents,
} from "../messages.ts";
import type { UntimedEvent } from "../node-events.ts";
import type { ExecutorOrder, NodeKey, OperationResult } from "../operation.ts";
import { remoteState, remoteStates } from "../remote/node-state.ts";
import type { Schedule, ScheduleOptions } from "../scheduler/mod.ts";
import type { VoteSources } from "./fencing/needed-members.ts";
import type { ConfiguredNode } from "./status/node-states.ts";
import type { StatusWriter } from "./status/status-writer.ts";

export type Scheduler = (cib: Element, options: ScheduleOptions) => Schedule & Plan;

/** The quorum settings of this node's file. `votes` and `mode` apply until the CIB has a roster and quorum rules. */
export interface WantedVoters {
  readonly votes: ReadonlyMap<NodeId, number>;
  /** The minimum expected votes, configured or committed. */
  readonly expectedVotes: (cib: Element) => number | undefined;
  readonly mode: QuorumRules["mode"];
  /** Set if the file names an arbiter. */
  readonly arbiter?: { readonly cluster: string } | undefined;
}

export interface ControllerConfig {
  readonly self: NodeId;
  readonly nodes: readonly ConfiguredNode[];
  readonly voters?: WantedVoters;
  /** Tells which members the quorum needs. Without it, no fence waits for the quorum. */
  readonly votes?: VoteSources;
  readonly detectionTimeoutMs?: number;
  readonly schedule: Scheduler;
  /** Whether this CIB is to be planned on the scheduler's thread. */
  readonly plansInBackground?: ((cib: Element) => boolean) | undefined;
  /** Whether the target of a move must first be asked to wake its agents (planning/move-targets.ts). */
  readonly hasIdleAgents?: boolean | undefined;
  /** Whether the nodes list the data of services, so that a start may wait for that (planning/data-bindings.ts). */
  readonly hasSurveys?: boolean | undefined;
  /** The stored configuration with its history of changes. */
  readonly storedLog?: () => LogSnapshot;
  readonly md5Hex: (text: string) => string;
  readonly digest: OperationDigest;
  /** Identifies this process in the keys of its operations and the ids of its changes. */
  readonly runId: string;
  readonly timeZoneOffsetMinutes: ZoneOffset;
}

export type ControllerEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: ServiceMessage }
  | { readonly type: "change"; readonly request: ChangeRequest }
  | ({ readonly type: "fence" } & FenceOrder)
  /** Cancels a pending fence, without an outcome. */
  | { readonly type: "fence-needless"; readonly target: string; readonly why: string }
  | { readonly type: "fenced"; readonly node: NodeId; readonly incarnation: Incarnation }
  /** An operator has confirmed that a node is off, which counts as a fence. */
  | { readonly type: "fence-confirmed"; readonly record: FenceRecord }
  | RequestAnswer
  | { readonly type: "event"; readonly event: OwnEvent }
  | PlanRequest
  | WakeAgents
  | DisturbingPlan;

/** What the parts of the controller read and call during one step. It exists only on the coordinator. */
export interface ControllerContext {
  readonly config: ControllerConfig;
  readonly writer: StatusWriter;
  readonly nowMs: number;
  readonly epochMs: number;
  /** The view is primary, so the configuration may be changed. */
  readonly primary: boolean;
  /** Resources may start: the view is primary, or in the unfenced mode. */
  readonly runsServices: boolean;
  /** The lowest among the members, any of which may be the next coordinator. */
  readonly featureLevel: number;
  /** Another partition may be about to take over the remote nodes. */
  readonly awaitsTakeover: boolean;
  emit(effect: ControllerEffect): void;
  /** Logs an event. */
  report(event: UntimedEvent): void;
  /** Logs an event whose code contains the name of an operation, which the configuration chooses. */
  reportOperation(event: Omit<ClusterEvent, "epochMs" | "kind">): void;
  /**
   * The incarnation that runs operations on a node: that of a member which may run resources, or the epoch of a
   * connected remote node's owner. Undefined for any other node.
   */
  incarnationOf(id: NodeKey): Incarnation | undefined;
  /** The stage of a member that has restarted without a clean stop (fencing/admission.ts). */
  restartOf(id: NodeId): Restart | undefined;
  isBackAfterFence(id: NodeId): boolean;
  /** Whether the fence of a member has to wait. Also updates `systole-fence-waits` of all members. */
  defersFence(id: NodeId): boolean;
  isFencingRemote(name: string): boolean;
  /** A member is about to attach to the remote node. Returns its detection time. */
  onAttempt(name: string): number;
  /** Sends an order to a node's executor. The executor of a remote node runs on its owner. */
  send(to: NodeKey, order: ExecutorOrder): void;
  /** Requests a new plan. `reason` completes "because …" in the log. */
  replan(reason: string): void;
  /** A result has been written. */
  onResult(result: OperationResult): void;
}

/** Answers one request. */
export type Respond = (outcome: RequestOutcome) => void;

/** A member or a remote node. */
export interface ExecutorNode {
  readonly id: NodeKey;
  readonly name: string;
}

/** Looks up a configured node by name or id. */
export function nodeNamed(config: ControllerConfig, name: string | undefined): ConfiguredNode | undefined {
  return config.nodes.find((node) => node.name === name || `${node.id}` === name);
}

/** Like `nodeNamed`, including the remote nodes of the status. */
export function executorNamed(
  { config, writer }: ControllerContext,
  name: string | undefined,
): ExecutorNode | undefined {
  const member = nodeNamed(config, name);
  if (member !== undefined || name === undefined) return member;
  return remoteState(writer.working, name) && { id: name, name };
}

export function executorNodes({ config, writer }: ControllerContext): ExecutorNode[] {
  const remotes = remoteStates(writer.working).map(({ attributes: { id = "" } }) => ({ id, name: id }));
  return [...config.nodes, ...remotes];
}

export function nodeName(config: ControllerConfig, id: NodeKey): string {
  return typeof id === "string" ? id : memberName(config.nodes, id);
}

export function configurationOf({ writer, epochMs, config }: ControllerContext): Configuration {
  return configurationAt(writer.working, momentAt(epochMs, config.timeZoneOffsetMinutes));
}
