// The contract of a resource agent: how one kind of service is observed, started and stopped on this node.

import type { Static, TObject } from "typebox";
import type { CloneInstance, Context } from "./context.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";

/**
 * What `monitor` sees: three answers, not two. `stopped` means cleanly stopped, with nothing left behind; a service that
 * runs half, or badly, has `failed`, with one sentence that says how. `promoted` is running in the promoted role.
 *
 * After a `start`, the node repeats `monitor` until the service runs or the start times out. `final` says that the failure will not pass by
 * itself, so the start fails at once.
 */
export type ResourceState = "running" | "promoted" | "stopped" | { readonly failed: string; readonly final?: boolean };

/**
 * A service that runs, with more to say about it. `status`, alerts and metrics show the latest report of each instance; the cluster restarts and
 * moves nothing because of it.
 */
export interface ResourceReport {
  readonly state: "running" | "promoted";
  /** It works, but needs attention: what is wrong and what to do. `status --check` warns until a monitor answers without it. */
  readonly degraded?: string;
  /** A few words for the instance's line in `status`, such as "streaming" or "copying, 40%". */
  readonly detail?: string;
  /** At most 16 numbers for `status` and metrics, named in camelCase with the unit last: `lagBytes`, `lagMs`. */
  readonly figures?: Readonly<Record<string, number>>;
}

/** Something that an operator can ask of one instance: `systole resource action ID NAME --node NODE`. */
export interface OperatorAction<Ctx> {
  /** One line: what it does. */
  readonly summary: string;
  /** What it may cost. With it, the command shows this and asks for confirmation. */
  readonly warning?: string;
  /** Never runs at the same time as another call of the instance. Resolves with a sentence for the operator; a failure is no failure of the resource. */
  run(ctx: Ctx): Promise<string>;
}

/** A change that an operator asked for, and that would demote this instance although the clone goes on running. */
export interface Switchover {
  /** The node that would be promoted, or that the operator named; undefined if none would be. It is this node if the instance is only restarted. */
  readonly target: string | undefined;
  /** No change follows, as with `--plan`. Otherwise the agent may prepare in ways that are harmless if no switchover follows, such as a checkpoint. */
  readonly isPreview: boolean;
}

/** Why a resource may run on only one node at a time. */
export interface Exclusive {
  readonly reason: string;
  /** It may be cloned if one of these parameters has one of its values. */
  readonly unless?: Readonly<Record<string, readonly string[]>>;
}

/** What can be given a default deadline. */
export type AgentTimeouts = Partial<
  Record<"monitor" | "start" | "stop" | "promote" | "demote" | "notify" | "reload" | "migrate", string>
>;

/**
 * What a notification says (`notify`): before or after something happens to instances of the same clone. The lists are sorted by node. They say the same
 * before and after: who runs and who is promoted when the changes begin, and what changes. After a node was fenced, only `stopping` is filled.
 */
export interface Notification {
  readonly type: "pre" | "post";
  readonly operation: "start" | "stop" | "promote" | "demote";
  readonly starting: readonly CloneInstance[];
  readonly stopping: readonly CloneInstance[];
  readonly promoting: readonly CloneInstance[];
  readonly demoting: readonly CloneInstance[];
  /** Those that ran before the changes, in any role. */
  readonly active: readonly CloneInstance[];
  /** Those that were promoted before the changes. */
  readonly promoted: readonly CloneInstance[];
  /** Everything that the cluster says with it, under Pacemaker's names (`notify_start_uname`, ...). */
  readonly meta: Readonly<Record<string, string>>;
}

/**
 * What an author writes. Every function obeys `ctx.signal` (the capabilities do so by themselves), and may be called again
 * when its work is already done: starting what runs and stopping what is stopped are successes.
 */
export interface ResourceAgentSpec<
  Schema extends TObject = TObject,
  P extends Permissions = Permissions,
  Answer extends ResourceState | ResourceReport = ResourceState,
> {
  /** Also the name of the file; lower case, digits and hyphens. The resource's type in the CIB: `ocf:systole:NAME`. */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /** Instance parameters: validated, defaults filled in, shown by `systole plugin describe`. */
  readonly parameters: Schema;
  readonly permissions?: P;
  /** Memory of the plugin's process, all instances together; 128 if not given. With more it is ended and started again. */
  readonly memoryLimitMiB?: number;
  /** Deadlines to suggest to configuration tools, such as "20s"; the operation's own timeout in the CIB counts. */
  readonly timeouts?: AgentTimeouts;
  /** Meta attributes that a clone of this agent needs, such as `{ notify: "true" }`. Commands set them, and flag a configuration without them. */
  readonly cloneMeta?: Readonly<Record<string, string>>;
  /** With it, a clone of more than one instance is refused. */
  readonly exclusive?: Exclusive;
  /** Observes, and changes nothing. Called on every node, also where the software is missing: `stopped` there. */
  monitor(ctx: Context<Static<Schema>, P>): Promise<Answer>;
  /** Resolves when the service works. A promotable service ends unpromoted. */
  start(ctx: Context<Static<Schema>, P>): Promise<void>;
  /** Resolves when nothing of it is left, by force if need be. If this is late, or rejects and `monitor` does not then say `stopped`, the node is fenced. */
  stop(ctx: Context<Static<Schema>, P>): Promise<void>;
  /** For services with a promoted role. */
  readonly promotion?: {
    promote(ctx: Context<Static<Schema>, P>): Promise<void>;
    /** Leads to running, unpromoted. */
    demote(ctx: Context<Static<Schema>, P>): Promise<void>;
    /** Called on the promoted instance before a planned switchover begins. Resolves with a reason to refuse it, or undefined. Changes no state. */
    veto?(ctx: Context<Static<Schema>, P>, switchover: Switchover): Promise<string | undefined>;
  };
  /** For services that move without a stop: `to` on the source, then `from` on the target, then `stop` on the source. */
  readonly migration?: {
    to(ctx: Context<Static<Schema>, P>, target: string): Promise<void>;
    from(ctx: Context<Static<Schema>, P>, source: string): Promise<void>;
  };
  /**
   * Takes changed parameters without a restart. If it fails and `monitor`, with the previous parameters, still reads running, the service is left
   * running and `status` shows the error; otherwise it is recovered like any failure. So check the new configuration before you touch the service.
   */
  reload?(ctx: Context<Static<Schema>, P>): Promise<void>;
  /** Operator actions by name: lower case and hyphens. */
  readonly actions?: Readonly<Record<string, OperatorAction<Context<Static<Schema>, P>>>>;
  /** Told before and after instances of the clone change; a failure is ignored. */
  notify?(ctx: Context<Static<Schema>, P>, notification: Notification): Promise<void>;
}

/** Any resource agent, whether its monitor reports or not. */
export type AnyResourceAgentSpec = ResourceAgentSpec<TObject, Permissions, ResourceState | ResourceReport>;

/** What callers of a monitor must expect: a report only if it can give one. */
type Widened<Answer> = [Answer] extends [ResourceState] ? ResourceState : ResourceState | ResourceReport;

/** Defines a resource agent: checks nothing, runs nothing, returns data. Export it by default from a file of the same name. */
export function defineResourceAgent<
  Schema extends TObject,
  const P extends Permissions = Record<never, never>,
  Answer extends ResourceState | ResourceReport = ResourceState,
>(spec: ResourceAgentSpec<Schema, P, Answer>): Plugin<"resource-agent", ResourceAgentSpec<Schema, P, Widened<Answer>>>;
export function defineResourceAgent(spec: AnyResourceAgentSpec): Plugin<"resource-agent", AnyResourceAgentSpec> {
  return brand("resource-agent", spec);
}
