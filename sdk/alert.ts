// The contract of an alert sink, which delivers cluster events to operators and external systems.
//
// The cluster never waits for a sink. The sending node keeps an ordered queue per recipient, and retries for a while
// when `deliver` rejects or times out. An alert may therefore arrive twice, with the same `deliveryId`. It may also be
// lost: a node that dies loses its queue, and a long outage drops the oldest alerts. The recipient then gets an alert
// of kind `dropped`.

import type { Static, TObject } from "typebox";
import type { AlertFacts } from "./alert-facts.ts";
import type { Context } from "./context.ts";
import type { Notice } from "./notice.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";
import type { UnsafeSetting } from "./unsafe-settings.ts";

/** A node joined or left the cluster. Sent by the coordinator. */
export interface NodeAlert extends AlertFacts {
  readonly kind: "node";
  /** Name (CRM_alert_node) and id (CRM_alert_nodeid) of that node. The id of a remote or guest node is 0. */
  readonly node: string;
  readonly nodeId: number;
  /** (CRM_alert_desc) */
  readonly state: "member" | "lost";
  /** Why a node is lost: it left, stopped responding, restarted, or is unreachable for some nodes. */
  readonly cause?: "left" | "silent" | "restarted" | "unreachable";
  /**
   * Whether the sender's partition may act. If false, the sender is in a minority, and a quorate partition may report
   * the opposite.
   */
  readonly primary: boolean;
  /**
   * Set only in an alert about failover readiness, whose `node` is the sender. True: a new problem endangers a
   * failover. False: no such problem is left.
   */
  readonly atRisk?: boolean;
}

/** A fencing or power-on operation finished. Sent by the coordinator. */
export interface FencingAlert extends AlertFacts {
  readonly kind: "fencing";
  /** The target node. (CRM_alert_node) */
  readonly node: string;
  /** (part of CRM_alert_desc) */
  readonly action: "off" | "on" | "reboot";
  /** Whether the requested power state was confirmed. (CRM_alert_rc: 0, else 1) */
  readonly ok: boolean;
  /** The devices that succeeded or were tried last, and the node that called them. */
  readonly device?: string;
  readonly by?: string;
  readonly durationMs: number;
  /** Why it was requested, or why it failed. */
  readonly reason: string;
}

/**
 * A resource operation finished, or a recurring one changed its result. Sent by the node that ran it. Probes with the
 * expected result are not sent.
 */
export interface ResourceAlert extends AlertFacts {
  readonly kind: "resource";
  /** The node that ran it. (CRM_alert_node) */
  readonly node: string;
  /** Resource id; a clone instance has its number, as in `db:0`. (CRM_alert_rsc) */
  readonly resource: string;
  /** start, stop, monitor, promote, demote, notify, reload-agent, migrate_to, migrate_from. (CRM_alert_task) */
  readonly operation: string;
  /** 0 for an operation that does not recur. (CRM_alert_interval) */
  readonly intervalMs: number;
  /** The actual and the expected OCF exit code. (CRM_alert_rc, CRM_alert_target_rc) */
  readonly rc: number;
  readonly targetRc: number;
  /**
   * Execution status. `done`: it ran to completion, with `rc`. (CRM_alert_status as a number, CRM_alert_desc as text)
   */
  readonly status: "done" | "timeout" | "error" | "not-installed";
  /** Whether the result was the expected one. */
  readonly ok: boolean;
  /** (CRM_alert_exec_time) */
  readonly execTimeMs: number;
  /** The agent's message; may be empty. */
  readonly reason: string;
  /**
   * Set only when a monitor's report has changed. True: the instance runs but is degraded; `ok` is false, and `rc` is
   * 190, or 191 if it is promoted. False: it has recovered.
   */
  readonly degraded?: boolean;
}

/** A node attribute changed. Sent by the coordinator. */
export interface AttributeAlert extends AlertFacts {
  readonly kind: "attribute";
  /** (CRM_alert_node, CRM_alert_nodeid) */
  readonly node: string;
  readonly nodeId: number;
  /** (CRM_alert_attribute_name) */
  readonly name: string;
  /** Null if it was removed. (CRM_alert_attribute_value) */
  readonly value: string | null;
}

/** Earlier alerts were dropped because they could not be delivered. Sent by the node that dropped them. */
export interface DroppedAlert extends AlertFacts {
  readonly kind: "dropped";
  /** Number of alerts dropped since the last delivery. */
  readonly count: number;
  /** Why the last of them failed. */
  readonly reason: string;
}

/** Any alert. */
export type Alert = NodeAlert | FencingAlert | ResourceAlert | AttributeAlert | DroppedAlert;

/** A delivery failure with instructions from the recipient. */
export type NotDelivered =
  /** Retry after this delay, and no sooner. */
  | { readonly retryAfterMs: number; readonly reason: string }
  /** The recipient no longer exists. There are no retries until its configuration changes. */
  | { readonly gone: true; readonly reason: string };

/** The members of every alert sink. It also needs `deliver`, `notify` or both. */
export interface SinkSpec<Schema extends TObject = TObject, P extends Permissions = Permissions> {
  /** Also the file name: lower-case letters, digits and hyphens. In the CIB: `<alert path="systole:NAME">`. */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /**
   * Schema of the alert's instance attributes, which those of the recipient override. The recipient's value is in the
   * alert, and is `{recipient}` in permissions.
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
  /** Suggested timeout, such as "10s". The meta attribute `timeout` in the CIB applies (default 30s). */
  readonly timeouts?: Partial<Record<"deliver" | "notify", string>>;
  /**
   * Open problems are sent to `notify` again each minute, with `isReminder`. Set it if the recipient can forget them,
   * and ignores a repetition.
   */
  readonly reminders?: boolean;
  /** Set it if the protocol has no acknowledgement. `alert test` then says that the test was sent, not accepted. */
  readonly unconfirmed?: boolean;
  /**
   * Resolves when the recipient has the alert. A rejection is retried, except for an AgentError with a code other than
   * `generic`, which drops the alert. `ctx.resource` is the id of the recipient, or of the alert if it has none.
   */
  // biome-ignore lint/suspicious/noConfusingVoidType: most sinks return nothing, and say so.
  deliver?(alert: Alert, ctx: Context<Static<Schema>, P>): Promise<NotDelivered | void>;
  /**
   * Resolves when the recipient has the notice, and fails like `deliver`. It gets the problems of a recipient with
   * `--problems`, and the heartbeats of one with `--heartbeat`. A sink without `deliver` always gets problems.
   */
  // biome-ignore lint/suspicious/noConfusingVoidType: as for `deliver`.
  notify?(notice: Notice, ctx: Context<Static<Schema>, P>): Promise<NotDelivered | void>;
}

/** The definition of an alert sink that takes events. */
export interface AlertSinkSpec<Schema extends TObject = TObject, P extends Permissions = Permissions>
  extends SinkSpec<Schema, P> {
  /** See `SinkSpec`. */
  // biome-ignore lint/suspicious/noConfusingVoidType: as in `SinkSpec`.
  deliver(alert: Alert, ctx: Context<Static<Schema>, P>): Promise<NotDelivered | void>;
}

/** The definition of an alert sink that takes problems and heartbeats. */
export interface NoticeSinkSpec<Schema extends TObject = TObject, P extends Permissions = Permissions>
  extends SinkSpec<Schema, P> {
  /** See `SinkSpec`. */
  // biome-ignore lint/suspicious/noConfusingVoidType: as in `SinkSpec`.
  notify(notice: Notice, ctx: Context<Static<Schema>, P>): Promise<NotDelivered | void>;
}

/** Defines an alert sink, without running anything. Make it the default export of a file of the same name. */
export function defineAlertSink<Schema extends TObject, const P extends Permissions = Record<never, never>>(
  spec: AlertSinkSpec<Schema, P>,
): Plugin<"alert", AlertSinkSpec<Schema, P>>;
/** Defines an alert sink that takes no events. */
export function defineAlertSink<Schema extends TObject, const P extends Permissions = Record<never, never>>(
  spec: NoticeSinkSpec<Schema, P>,
): Plugin<"alert", NoticeSinkSpec<Schema, P>>;
export function defineAlertSink(spec: SinkSpec): Plugin<"alert", SinkSpec> {
  return brand("alert", spec);
}
