// Plugin calls and their outcomes. The services decide deadlines, retries and read-back; the host performs each call
// and reports exactly one outcome. Every kind of plugin uses the same sequence: `plugin-call`, optionally
// `plugin-abort`, then `plugin-outcome`.

import type { Alert } from "../../sdk/mod.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { ArbiterCall, ArbiterOutcome } from "../kernel/messages.ts";

/** Call ids reserved per millisecond between two incarnations. */
const IDS_PER_MS = 1024;
/** Incarnations are epoch milliseconds. Until 2109 they stay below this, and the ids stay exact. */
const INCARNATIONS = 2 ** 42;

/** Call ids start above those of all earlier incarnations: a remote call may be answered after a restart. */
export function firstCallId(incarnation: Incarnation): number {
  return (incarnation % INCARNATIONS) * IDS_PER_MS;
}

/** A resource and its agent (`class:provider:type`). A clone instance's id has its number: `db:0`. */
export interface ResourceIdentity {
  readonly id: string;
  readonly class: string;
  readonly provider?: string;
  readonly type: string;
}

export type AgentVerb =
  | "monitor"
  | "start"
  | "stop"
  | "promote"
  | "demote"
  | "notify"
  | "reload"
  | "migrateTo"
  | "migrateFrom"
  /** Forgets the start record, and runs no agent. */
  | "release"
  | RequestVerb;

/**
 * Operator requests. They are not operations: they leave no history, and cannot fail the resource.
 * - `action`: named by the meta attribute `action`. The `reason` of "done" is the message for the operator.
 * - `veto`: `target` names the node to be promoted, if any; `preview` is set if no change follows. "error" refuses the
 *   switchover, and "done" allows it, as it does for scripts and agents without a veto. With `stopping`, a
 *   space-separated list of nodes, it is about the stop of those instances instead.
 */
export type RequestVerb = "action" | "veto";

export interface AgentCall {
  /** Unique within this incarnation. */
  readonly id: number;
  readonly resource: ResourceIdentity;
  readonly verb: AgentVerb;
  /** Raw instance parameters. The loader validates them against the agent's schema. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Without Pacemaker's CRM_meta_ prefix. */
  readonly meta: Readonly<Record<string, string>>;
  /** Time left until the operation's deadline, when the agent's AbortSignal fires. */
  readonly timeoutMs: number;
  /** 0 except for a recurring monitor. */
  readonly intervalMs: number;
  /** A monitor that precedes a start or reads it back. */
  readonly isPartOfStart?: true;
}

/** The OCF exit codes 1 to 6, in this order. */
export type AgentErrorCode =
  | "generic"
  | "arguments"
  | "unimplemented"
  | "privileges"
  | "not-installed"
  | "not-configured";

/** Parameter metadata that the scheduler needs to handle a change. */
export interface ParameterNotes {
  /** Parameters that need a restart. Absent if the agent cannot reload. */
  readonly restart?: readonly string[];
  readonly secret?: readonly string[];
}

/**
 * The plugin's sandbox is still starting, or a monitor was lost with the spawner. Only the executor gets this outcome.
 * It retries, and does not count the lost time.
 */
export interface StillStarting {
  readonly outcome: "timeout";
  readonly reason: string;
  readonly isStarting: true;
}

/** Marks the probe of a deleted resource. It has no parameters: the host remembers those of the start. */
export const DELETED_PROBE = "systole_deleted";

/** A probe found the service running with other parameters or another agent than configured. */
export interface Outdated {
  /** As in the CIB, with secret references unresolved. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Only if the agent differs. */
  readonly resource?: ResourceIdentity;
  /** The observed state, if the outcome is "failed" only because of the difference. */
  readonly state?: "running" | "promoted";
}

export type AgentOutcome = AgentResponse & {
  readonly notes?: ParameterNotes;
  readonly outdated?: Outdated;
  /** The agent that started the resource, if it has served the call instead of the configured one. */
  readonly servedBy?: ResourceIdentity;
};

type AgentResponse =
  /** A script's exit code, recorded in the history as it is. */
  | { readonly outcome: "exit"; readonly code: number; readonly reason: string }
  /** A monitor's result. For a stop, the host itself answers "stopped" if the resource never started here. */
  | {
      readonly outcome: "state";
      readonly state: "running" | "promoted" | "stopped" | "failed";
      readonly reason?: string;
      /** The failure is permanent. */
      readonly final?: true;
    }
  | { readonly outcome: "done"; readonly reason?: string }
  | { readonly outcome: "error"; readonly code: AgentErrorCode; readonly reason: string }
  | { readonly outcome: "timeout"; readonly reason: string }
  | StillStarting
  /** The plugin crashed or broke the protocol. The state is unknown, and never counts as stopped. */
  | { readonly outcome: "unknown"; readonly reason: string };

export interface DeviceCall {
  readonly id: number;
  /** `type` is `systole:NAME` or the name of a fence agent. */
  readonly device: {
    readonly id: string;
    readonly type: string;
    readonly parameters: Readonly<Record<string, string>>;
  };
  /**
   * `power` reads and `setPower` switches. `check` tests the device (its start and monitor), and `identity` names the
   * machine that it controls.
   */
  readonly verb: "power" | "setPower" | "check" | "identity";
  readonly want?: "on" | "off";
  /** The target's node name; absent for `check`. */
  readonly target?: string;
  readonly timeoutMs: number;
  /** A readiness check, which yields to a fence like `check` and `identity`. Never sent to another node. */
  readonly isMonitor?: true;
}

/** Delays that a device declares, counted from when it first reads "off". */
export interface OffTiming {
  /** The machine may keep running for this long. */
  readonly settleMs: number;
  /** Minimum off time in a reboot. */
  readonly minOffMs: number;
}

export type DeviceOutcome =
  | { readonly outcome: "identity"; readonly uuid?: string; readonly hostName?: string }
  /** `timing` accompanies "off". */
  | { readonly outcome: "power"; readonly power: "on" | "off" | "unknown"; readonly timing?: OffTiming }
  | { readonly outcome: "done" }
  | {
      readonly outcome: "error";
      readonly reason: string;
      /** A retry is useless. */
      readonly isPermanent?: true;
      /** A reading was skipped for other calls, so the device has not failed. */
      readonly isBusy?: true;
    }
  /** Timed out or aborted; the effect is unknown. */
  | { readonly outcome: "timeout"; readonly reason: string };

/** An alert recipient from the CIB, or an alert without recipients. */
export interface AlertSink {
  readonly id: string;
  /** `systole:NAME`, or the path of a program. */
  readonly path: string;
  readonly parameters: Readonly<Record<string, string>>;
  /** The recipient's value. */
  readonly recipient?: string;
}

/** `check` tests whether delivery from this node is possible. */
export type AlertCall = {
  readonly id: number;
  readonly sink: AlertSink;
  readonly timeoutMs: number;
} & ({ readonly verb: "deliver"; readonly alert: Alert } | { readonly verb: "check"; readonly alert?: never });

export type AlertOutcome =
  | { readonly outcome: "done" }
  /** A retry is useless: the plugin is missing, misconfigured, or says so. */
  | { readonly outcome: "refused"; readonly reason: string }
  /** The endpoint is gone until the recipient's configuration changes. */
  | { readonly outcome: "gone"; readonly reason: string }
  | { readonly outcome: "error"; readonly reason: string; readonly retryAfterMs?: number }
  | { readonly outcome: "timeout"; readonly reason: string };

/** Call and outcome types by plugin kind. Call ids are unique per kind and incarnation. */
export interface PluginCalls {
  readonly "resource-agent": { readonly call: AgentCall; readonly outcome: AgentOutcome };
  readonly "fence-device": { readonly call: DeviceCall; readonly outcome: DeviceOutcome };
  readonly alert: { readonly call: AlertCall; readonly outcome: AlertOutcome };
  readonly arbiter: {
    readonly call: ArbiterCall & { readonly id: string; readonly timeoutMs: number };
    readonly outcome: ArbiterOutcome;
  };
}

export type CalledKind = keyof PluginCalls;
export type CallId = PluginCalls[CalledKind]["call"]["id"];

/** Exactly one outcome follows, by the call's timeout at the latest. */
export type PluginCall<Kind extends CalledKind = CalledKind> = {
  [K in Kind]: { readonly type: "plugin-call"; readonly kind: K; readonly call: PluginCalls[K]["call"] };
}[Kind];

/** An aborted call still has an outcome. */
export type PluginAbort<Kind extends CalledKind = CalledKind> = {
  [K in Kind]: {
    readonly type: "plugin-abort";
    readonly kind: K;
    readonly id: PluginCalls[K]["call"]["id"];
    readonly why: string;
  };
}[Kind];

export type PluginOutcome<Kind extends CalledKind = CalledKind> = {
  [K in Kind]: {
    readonly type: "plugin-outcome";
    readonly kind: K;
    readonly id: PluginCalls[K]["call"]["id"];
    readonly outcome: PluginCalls[K]["outcome"];
  };
}[Kind];
