// The contract of an alert sink, which delivers cluster events to operators and external systems.
//
// The cluster never waits for a sink. The sending node keeps an ordered queue per recipient, and retries for a while
// when `deliver` rejects or times out. An alert may therefore arrive twice, with the same `deliveryId`. It may also be
// lost: a node that dies loses its queue, and a long outage drops the oldest alerts. The recipient then gets an alert
// of kind `dropped`.

import type { Static, TObject } from "typebox";
import type { Context } from "./context.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";
import type { UnsafeSetting } from "./unsafe-settings.ts";

/** Fields of every alert. In parentheses: the matching variable of a Pacemaker alert agent. */
export interface AlertFacts {
  /** Unique per alert and recipient, and the same in every retry. */
  readonly deliveryId: string;
  /** Sequence number on the sending node, from 1 at each of its starts. (CRM_alert_node_sequence) */
  readonly sequence: number;
  /**
   * Time of the event on the sending node, in milliseconds since 1970. (CRM_alert_timestamp_epoch,
   * CRM_alert_timestamp_usec)
   */
  readonly epochMs: number;
  /** The same time, in the configured `timestamp-format`. (CRM_alert_timestamp) */
  readonly timestamp: string;
  /** The property `cluster-name`, if set. */
  readonly cluster?: string;
  /** Name of the sending node. */
  readonly sender: string;
  /** The recipient's value, if the alert has recipients. (CRM_alert_recipient) */
  readonly recipient?: string;
  /** The event as one human-readable sentence. */
  readonly text: string;
  /**
   * Set if the degradation or failover risk that the alert reports is an expected effect of planned work. If the
   * condition outlasts that work, the alert is sent again without `planned`. (CRM_alert_planned, which Pacemaker does
   * not set)
   */
  readonly planned?: true;
}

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

/** The definition of an alert sink. */
export interface AlertSinkSpec<Schema extends TObject = TObject, P extends Permissions = Permissions> {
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
  readonly timeouts?: Partial<Record<"deliver", string>>;
  /**
   * Resolves when the recipient has the alert. A rejection is retried, except for an AgentError with a code other than
   * `generic`, which drops the alert. `ctx.resource` is the id of the recipient, or of the alert if it has none.
   */
  // biome-ignore lint/suspicious/noConfusingVoidType: most sinks return nothing, and say so.
  deliver(alert: Alert, ctx: Context<Static<Schema>, P>): Promise<NotDelivered | void>;
}

/** Defines an alert sink, without running anything. Make it the default export of a file of the same name. */
export function defineAlertSink<Schema extends TObject, const P extends Permissions = Record<never, never>>(
  spec: AlertSinkSpec<Schema, P>,
): Plugin<"alert", AlertSinkSpec<Schema, P>> {
  return brand("alert", spec);
}
