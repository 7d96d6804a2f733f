// The contract of a resource agent, which monitors, starts and stops one kind of service on a node.

import type { Static, TObject } from "typebox";
import type { CloneInstance, Context } from "./context.ts";
import type { FailoverReport } from "./failover-report.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";
import type { PreflightResult } from "./preflight-result.ts";
import type { UnsafeSetting } from "./unsafe-settings.ts";
import type { Watch } from "./watch.ts";

/**
 * The result of `monitor`. `stopped` means cleanly stopped, with nothing left behind. A partly running or unhealthy
 * service is `failed`, with a one-sentence reason. `promoted` is running in the promoted role.
 *
 * After `start`, the node polls `monitor` until the service runs or the start times out. `final` marks a permanent
 * failure, which fails the start at once.
 */
export type ResourceState = "running" | "promoted" | "stopped" | { readonly failed: string; readonly final?: boolean };

/**
 * The result of a `monitor` that cannot tell, as when a cloud's API is down, with a one-sentence reason. The cluster
 * keeps the last state and role, and shows the resource as degraded. After the meta attribute `unknown-timeout`, by
 * default 10 minutes, the monitor has failed. It confirms no start, stop or change of role.
 */
export interface UnknownState {
  readonly unknown: string;
}

/**
 * A running service with details. `status`, alerts and metrics show the latest report of each instance. A report never
 * causes a restart or a move.
 */
export interface ResourceReport {
  readonly state: "running" | "promoted";
  /**
   * Set if the service works but needs attention: what is wrong and what to do, in at most 600 characters.
   * `status --check` warns until a monitor omits it.
   */
  readonly degraded?: string;
  /**
   * Set if the service runs but does not serve, such as a database whose commits hang: why, and what to do. The time
   * counts as downtime, and the instance as degraded.
   */
  readonly unavailable?: string;
  /**
   * Set if the service works fully, but the operator has something to clean up, in at most 600 characters.
   * `status --check` warns. Unlike `degraded`, it holds up no rolling restart, patch or drill.
   */
  readonly warning?: string;
  /** At most 100 characters for the instance's line in `status`, such as "streaming" or "copying, 40%". */
  readonly detail?: string;
  /** At most 16 numbers for `status` and metrics, named in camelCase with the unit last: `lagBytes`, `lagMs`. */
  readonly figures?: Readonly<Record<string, number>>;
  /** Only with the state `promoted`: which replicas could take over, for `what-if` and the readiness assessment. */
  readonly failover?: FailoverReport;
}

/** An action that an operator can run on one instance: `systole resource action ID NAME --node NODE`. */
export interface OperatorAction<Ctx> {
  /** One line: what it does. */
  readonly summary: string;
  /** Its risk. If set, the command shows it and asks for confirmation. */
  readonly warning?: string;
  /**
   * Never overlaps with another call of the instance. Resolves with a message for the operator. A rejection does not
   * fail the resource.
   */
  run(ctx: Ctx): Promise<string>;
}

/** A planned change that would demote this instance while the clone keeps running. */
export interface Switchover {
  /**
   * The node that would be promoted, or that the operator named; undefined if there is none. It is this node if the
   * instance is only restarted.
   */
  readonly target: string | undefined;
  /**
   * True if no change follows, as with `--plan`. Otherwise the agent may make harmless preparations, such as a
   * checkpoint.
   */
  readonly isPreview: boolean;
}

/** A planned change that would stop or restart some instances, while the clone keeps a promoted one. */
export interface PlannedStop {
  /** Their nodes, sorted. This node is among them only if another is promoted in its place. */
  readonly nodes: readonly string[];
}

/** Restricts a resource to one node at a time. */
export interface Exclusive {
  readonly reason: string;
  /** It may be cloned if one of these parameters has one of its values. */
  readonly unless?: Readonly<Record<string, readonly string[]>>;
}

/**
 * What the cluster may assume about an agent's resources. Each `…Parameter` holds the name of one of the agent's
 * parameters, and its comment says what that parameter contains.
 */
export interface ResourceTraits {
  /** The service keeps no data, so two instances damage nothing. The cluster's unfenced mode allows such a resource. */
  readonly stateless?: boolean;
  /** The agent only observes, so another cluster manager on the machine may run the same resource. */
  readonly passive?: boolean;
  /** Only one instance may be promoted. The cluster refuses a `promoted-max` above 1, and treats a stored one as 1. */
  readonly singlePrimary?: boolean;
  /**
   * The only kind of thing that a running resource adds to its node. The preflight checks of dependent resources use it
   * to tell whether a missing thing will appear. A `service` adds sockets and runtime files. Default: anything but the
   * operating system's software.
   */
  readonly supplies?: "address" | "device" | "mount" | "service";
  /**
   * IP addresses, separated by spaces, with optional prefix lengths. With `supplies: "address"`, they are virtual IPs.
   */
  readonly addressParameter?: string;
  /** The network interface of those addresses. Without one, their subnet decides. */
  readonly interfaceParameter?: string;
  /** The disk that the resource occupies: a path in /dev, `UUID=…` or `LABEL=…`. */
  readonly diskParameter?: string;
  /** The mount point. `supplies: "mount"` needs it. */
  readonly mountParameter?: string;
  /** The systemd unit that runs the service, and whose journal has its output. */
  readonly unitParameter?: string;
  /** The systemd units with which packages start the service, separated by spaces. They must not start at boot. */
  readonly packagedUnits?: string;
  /** The Podman container that has the service's output. Without a value, it has the resource's id as its name. */
  readonly containerParameter?: string;
  /** The node attribute in which the agent publishes the node's connectivity. */
  readonly pingParameter?: string;
  /**
   * A boolean that makes the service's own configuration supply the defaults of other parameters. It is false by
   * default, so that existing resources keep the agent's fixed defaults. Commands set it to true in a new resource.
   */
  readonly siteDefaultsParameter?: string;
}

/** The result of `paths`: at most 256 absolute paths of each kind. They need not exist. */
export interface ResourcePaths {
  /** The programs that the service runs. A bare name is searched in PATH. */
  readonly programs?: readonly string[];
  /** The files and directories that configure the service, with those that they include. */
  readonly configuration?: readonly string[];
  /** Configuration that is listed only where it exists. */
  readonly optional?: readonly string[];
  /** Paths that must exist, but whose content differs between nodes, such as a host's certificate. */
  readonly individual?: readonly string[];
  /** The files and directories that the service reads as it serves, such as documents and extensions. */
  readonly content?: readonly string[];
  /** The user who must be able to use all of these. By default root. */
  readonly user?: string;
  /** The user who reads `content`, if that is another. */
  readonly contentUser?: string;
  /** The user who owns `data`, if that is not `user`. It must have the same uid wherever the data moves. */
  readonly dataUser?: string;
  /** The id of each container image on this node, by the name that the service uses. */
  readonly images?: Readonly<Record<string, string>>;
  /**
   * The directories, files and devices that hold the service's state, and that it needs after a failover. The agent
   * needs no permission to list them. A service stays on its node while one of them is local to it.
   */
  readonly data?: readonly string[];
  /** Data that the instances of a clone replicate among themselves. Outside a clone, it counts as `data`. */
  readonly replicated?: readonly string[];
  /**
   * Data files that the agent has found missing or unusable. Each is reported as a problem of this node, but does not
   * fail the resource.
   */
  readonly damaged?: readonly string[];
  /** Data that the agent should have checked for damage, but could not. */
  readonly unchecked?: readonly string[];
  /** Set if the lists may be incomplete: one sentence that says why the other paths cannot be listed here. */
  readonly incomplete?: string;
}

/** Suggested timeouts by operation. */
export type AgentTimeouts = Partial<
  Record<
    "monitor" | "start" | "stop" | "promote" | "demote" | "notify" | "reload" | "migrate" | "preflight" | "paths",
    string
  >
>;

/**
 * The argument of `notify`, before or after instances of the clone change. The lists are sorted by node, and are the
 * same in both notifications. After a node was fenced, only `stopping` is filled.
 */
export interface Notification {
  readonly type: "pre" | "post";
  readonly operation: "start" | "stop" | "promote" | "demote";
  readonly starting: readonly CloneInstance[];
  readonly stopping: readonly CloneInstance[];
  readonly promoting: readonly CloneInstance[];
  readonly demoting: readonly CloneInstance[];
  /**
   * Those of `demoting` whose virtual IP has lost its carrier. They may be unable to reach their replicas. Absent if
   * there are none.
   */
  readonly cutOff?: readonly CloneInstance[];
  /** Instances that ran before the changes, in any role. */
  readonly active: readonly CloneInstance[];
  /** Instances that were promoted before the changes. */
  readonly promoted: readonly CloneInstance[];
  /** All notification variables, under Pacemaker's names (`notify_start_uname`, ...). */
  readonly meta: Readonly<Record<string, string>>;
}

/**
 * The definition of a resource agent. Every function must obey `ctx.signal` (capabilities do so automatically) and be
 * idempotent: starting a running service and stopping a stopped one both succeed.
 */
export interface ResourceAgentSpec<
  Schema extends TObject = TObject,
  P extends Permissions = Permissions,
  Answer extends ResourceState | ResourceReport | UnknownState = ResourceState,
> {
  /** Also the file name: lower-case letters, digits and hyphens. In the CIB: `ocf:systole:NAME`. */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /**
   * Schema of the instance parameters. The host validates them and fills in defaults; `systole plugin describe` shows
   * them.
   */
  readonly parameters: Schema;
  /** Combinations of parameters that the cluster refuses in a change. */
  readonly unsafe?: readonly UnsafeSetting[];
  readonly permissions?: P;
  /** Every plugin is strict. `true` confirms that to `upgrade check`, and `false` causes a warning. */
  readonly strict?: boolean;
  /**
   * Memory limit of the plugin's process, for all instances together. A process that exceeds it is restarted. Default
   * 128.
   */
  readonly memoryLimitMiB?: number;
  /** Timeouts to suggest to configuration tools, such as "20s". The operation's timeout in the CIB applies. */
  readonly timeouts?: AgentTimeouts;
  /**
   * Meta attributes that a clone of this agent needs, such as `{ notify: "true" }`. Commands set them, and flag a
   * configuration without them.
   */
  readonly cloneMeta?: Readonly<Record<string, string>>;
  /** If set, a clone with more than one instance is refused, and so is a new resource while fencing is disabled. */
  readonly exclusive?: Exclusive;
  /**
   * What the cluster may assume about the agent's resources. The cluster uses it only once the plugin is approved and
   * in the plugin lock, the cluster's list of plugins.
   */
  readonly traits?: ResourceTraits;
  /**
   * The parameters that change without a restart. `reload` is called, if there is one, and every later call gets the
   * new values. Default: all if the agent has `reload`, otherwise none.
   */
  readonly reloadable?: readonly string[];
  /**
   * Reads the state, without side effects. Called on every node; returns `stopped` where the software is not installed.
   */
  monitor(ctx: Context<Static<Schema>, P>): Promise<Answer>;
  /**
   * Lists what the node should watch while the service runs: a change triggers the recurring monitor at once.
   * `ctx.daemon` is watched without this. It is first called when a monitor has found the service running, and again
   * after each event or change. Changes no state.
   */
  watch?(ctx: Context<Static<Schema>, P>): Promise<readonly Watch[]>;
  /**
   * Tells whether `start` could succeed on this node. Called periodically where the service does not run, also while
   * its dependencies do not. Changes nothing. An AgentError that would ban the resource in a start counts as not ready,
   * and any other error as unknown. The result is only reported.
   */
  preflight?(ctx: Context<Static<Schema>, P>): Promise<PreflightResult>;
  /**
   * Like `preflight`, but called where the service runs: tells whether it would start again with the files as they are
   * now. It must not disturb the service. Only "not ready" is reported. It has the timeout of `preflight`.
   */
  restartCheck?(ctx: Context<Static<Schema>, P>): Promise<PreflightResult>;
  /**
   * Looks for a copy of the service. Called periodically where the resource is stopped, and in maintenance on every
   * node. Resolves with one sentence on what it has found if the service provably runs here, healthy or not, and
   * otherwise with undefined. An agent with `promotion` can add the role. It must not disturb that copy. If the agent
   * has no `strayCheck`, the node calls `monitor` instead, and counts only `running` and `promoted` as a copy. During
   * either call, writes to `ctx.state` and to attributes are dropped, and other changes are refused.
   */
  strayCheck?(ctx: Context<Static<Schema>, P>): Promise<string | { reason: string; isPromoted: boolean } | undefined>;
  /**
   * Lists the service's configuration files and data paths, as it resolves them on this node. Called periodically,
   * whether or not the service and its dependencies run. Changes nothing, and a failure does not fail the resource.
   */
  paths?(ctx: Context<Static<Schema>, P>): ResourcePaths | Promise<ResourcePaths>;
  /** Resolves when the service works. A promotable service ends unpromoted. */
  start(ctx: Context<Static<Schema>, P>): Promise<void>;
  /**
   * Resolves when nothing of the service is left, by force if necessary. The node is fenced if this times out, or if
   * `monitor` does not then return `stopped`.
   */
  stop(ctx: Context<Static<Schema>, P>): Promise<void>;
  /** For services with a promoted role. */
  readonly promotion?: {
    promote(ctx: Context<Static<Schema>, P>): Promise<void>;
    /** Leaves the service running, unpromoted. */
    demote(ctx: Context<Static<Schema>, P>): Promise<void>;
    /**
     * Called on the promoted instance before a planned switchover begins. Resolves with a reason to refuse it, or
     * undefined. Changes no state.
     */
    veto?(ctx: Context<Static<Schema>, P>, switchover: Switchover): Promise<string | undefined>;
    /**
     * Called on the promoted instance before a planned stop of instances that it may need, such as its last synchronous
     * replica. Otherwise like `veto`.
     */
    vetoStop?(ctx: Context<Static<Schema>, P>, stop: PlannedStop): Promise<string | undefined>;
  };
  /** For live migration: `to` on the source, then `from` on the target, then `stop` on the source. */
  readonly migration?: {
    to(ctx: Context<Static<Schema>, P>, target: string): Promise<void>;
    from(ctx: Context<Static<Schema>, P>, source: string): Promise<void>;
  };
  /**
   * Applies changed parameters without a restart. If it fails and `monitor` still reads running with the previous
   * parameters, the service keeps running and `status` shows the error. Otherwise it is recovered like any failure. So
   * validate the new configuration before you touch the service.
   *
   * `systole resource reload` calls it too, with `isRequested`: the service has to reread its files. The command shows a
   * text that the function resolves with, such as the settings that need a restart.
   */
  reload?(ctx: Context<Static<Schema>, P>, cause?: { readonly isRequested: boolean }): Promise<void> | Promise<string>;
  /** Operator actions by name: lower case and hyphens. */
  readonly actions?: Readonly<Record<string, OperatorAction<Context<Static<Schema>, P>>>>;
  /** Called before and after instances of the clone change. A failure is ignored. */
  notify?(ctx: Context<Static<Schema>, P>, notification: Notification): Promise<void>;
}

/** The definition of any resource agent. Without the type argument, its monitor never returns an `UnknownState`. */
export type AnyResourceAgentSpec<Unknown extends UnknownState = never> = ResourceAgentSpec<
  TObject,
  Permissions,
  ResourceState | ResourceReport | Unknown
>;

/** Includes ResourceReport and UnknownState only if the monitor can return them. */
type Widened<Answer> =
  | ResourceState
  | (Answer extends ResourceState ? never : Answer extends ResourceReport ? ResourceReport : UnknownState);

/** Defines a resource agent, without running anything. Make it the default export of a file of the same name. */
export function defineResourceAgent<
  Schema extends TObject,
  const P extends Permissions = Record<never, never>,
  Answer extends ResourceState | ResourceReport | UnknownState = ResourceState,
>(spec: ResourceAgentSpec<Schema, P, Answer>): Plugin<"resource-agent", ResourceAgentSpec<Schema, P, Widened<Answer>>>;
export function defineResourceAgent(spec: AnyResourceAgentSpec<UnknownState>): Plugin<"resource-agent"> {
  return brand("resource-agent", spec);
}
