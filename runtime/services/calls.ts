// Single calls of plugins that the services ask the host to perform, and what comes back. Deadlines, retries and read-back are decided
// in the services' machines; the host performs one call and reports one outcome for it, always.
//
// All kinds of plugin are called in one way: `plugin-call`, perhaps `plugin-abort`, then `plugin-outcome`. The kind says which call and
// which outcome that is; `PluginCalls` has a line for each.

import type { Alert } from "../../sdk/mod.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { ArbiterCall, ArbiterOutcome } from "../kernel/messages.ts";

/** Calls for which each life of a node has numbers of its own, for each millisecond by which the next life is younger. */
const NUMBERS_PER_MS = 1024;
/** Incarnations are milliseconds since 1970: until the year 2109 all are below this, and the numbers stay exact. */
const INCARNATIONS = 2 ** 42;

/**
 * The number after which a life of a node begins to count its calls: above those of all its earlier lives. Other nodes make some of the calls, and
 * may answer so late that another life is there; of the release ebed24a they do not look who that is.
 */
export function callNumbersBegin(incarnation: Incarnation): number {
  return (incarnation % INCARNATIONS) * NUMBERS_PER_MS;
}

/** A resource as an operation names it: `class:provider:type`, under its id (an instance of a clone has its number: `db:0`). */
export interface ResourceIdentity {
  readonly id: string;
  readonly class: string;
  readonly provider?: string;
  readonly type: string;
}

/** What can be asked of an agent. `monitor` observes; the others change. */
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
  | RequestVerb;

/**
 * What an operator asks of an agent. Neither is an operation: it is not in the history, and its failure is no failure of the resource.
 * - `action`: the meta attribute `action` names it. "done" has the sentence for the operator as its `reason`.
 * - `veto`: the meta attribute `target` names the node that would be promoted, if any; `preview` is set if no change follows.
 *   "done" allows the switchover, also for an agent without a veto
 *   and for a script; "error" refuses it.
 */
export type RequestVerb = "action" | "veto";

/** One call of one agent. */
export interface AgentCall {
  /** Unique in this life of the node; the outcome carries it. */
  readonly id: number;
  readonly resource: ResourceIdentity;
  readonly verb: AgentVerb;
  /** Instance parameters as they stand in the CIB: strings. The loader validates them against the agent's schema. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Meta attributes (CRM_meta_NAME in Pacemaker) under their plain names. */
  readonly meta: Readonly<Record<string, string>>;
  /** What is left until the operation's deadline: the agent's AbortSignal fires then. */
  readonly timeoutMs: number;
  /** Interval of a recurring monitor; 0 for a probe and for everything else. */
  readonly intervalMs: number;
}

/** Why an agent refuses or fails, in the terms of OCF exit codes: generic 1, arguments 2, unimplemented 3, privileges 4, not-installed 5, not-configured 6. */
export type AgentErrorCode =
  | "generic"
  | "arguments"
  | "unimplemented"
  | "privileges"
  | "not-installed"
  | "not-configured";

/** What an agent says of its parameters, as far as the scheduler has to know it when they change. */
export interface ParameterNotes {
  /** Only a restart makes these take effect. Absent: that is so for all, since the agent cannot reload. */
  readonly restart?: readonly string[];
  /** Secrets, such as passwords. */
  readonly secret?: readonly string[];
}

/** The call was not begun, because the plugin's sandbox is still starting. Only the executor gets this answer, and repeats the call. */
export interface StillStarting {
  readonly outcome: "timeout";
  readonly reason: string;
  readonly isStarting: true;
}

/** The meta attribute that marks the probe of a resource which is no longer configured. It has no parameters: the host knows those of the start. */
export const DELETED_PROBE = "systole_deleted";

/** Of a probe: the service runs, but was started with other parameters or another agent than the call has. */
export interface Outdated {
  /** As they stood in the CIB: references to secrets are not resolved. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Only if the agent differs. */
  readonly resource?: ResourceIdentity;
  /** What the agent has read, where the answer is "failed" only because of the change. */
  readonly state?: "running" | "promoted";
}

export type AgentOutcome = AgentAnswer & { readonly notes?: ParameterNotes; readonly outdated?: Outdated };

type AgentAnswer =
  /** Of an agent that is a script: its exit code is its whole answer, and stands in the history as it is. */
  | { readonly outcome: "exit"; readonly code: number; readonly reason: string }
  /** Of a monitor: what is true. `failed` = it runs, or half of it, but not well. Of a stop: "stopped" by the host's own word, since it was never started here. */
  | {
      readonly outcome: "state";
      readonly state: "running" | "promoted" | "stopped" | "failed";
      readonly reason?: string;
      /** The failure will not pass by itself. */
      readonly final?: true;
    }
  | { readonly outcome: "done"; readonly reason?: string }
  | { readonly outcome: "error"; readonly code: AgentErrorCode; readonly reason: string }
  /** The call was aborted at its deadline. */
  | { readonly outcome: "timeout"; readonly reason: string }
  | StillStarting
  /** The plugin died or spoke nonsense: nothing is known, least of all "stopped". */
  | { readonly outcome: "unknown"; readonly reason: string };

/** One call of one fence device. */
export interface DeviceCall {
  readonly id: number;
  /** The stonith resource's id, its type (`systole:NAME` or a fence agent's name) and its parameters. */
  readonly device: {
    readonly id: string;
    readonly type: string;
    readonly parameters: Readonly<Record<string, string>>;
  };
  /** `power` reads, `setPower` switches, `check` asks whether the device itself answers (the stonith resource's start and monitor), `identity` which machine it would switch. */
  readonly verb: "power" | "setPower" | "check" | "identity";
  readonly want?: "on" | "off";
  /** The victim, by node name; absent for `check`. */
  readonly target?: string;
  readonly timeoutMs: number;
  /** A reading for the readiness board: like `check` and `identity`, it gives way to a fence. Never sent to another node. */
  readonly isMonitor?: true;
}

/** What a device declares about switching off, counted from the moment it reads "off". */
export interface OffTiming {
  /** The machine may run on for so long. */
  readonly settleMs: number;
  /** In a reboot, the power stays off for so long. */
  readonly minOffMs: number;
}

export type DeviceOutcome =
  | { readonly outcome: "identity"; readonly uuid?: string; readonly hostName?: string }
  /** `timing`: with "off", where the device declares one. Only to members of level 5. */
  | { readonly outcome: "power"; readonly power: "on" | "off" | "unknown"; readonly timing?: OffTiming }
  | { readonly outcome: "done" }
  /** `isPermanent`: the device cannot do that at all, so a retry is useless. Only to members of level 5. */
  | { readonly outcome: "error"; readonly reason: string; readonly isPermanent?: true }
  /** The call was cut short, by its deadline or by an abort: nothing is known of what it has done. */
  | { readonly outcome: "timeout"; readonly reason: string };

/** Where alerts go, as the CIB says: a recipient of an alert, or an alert that has none. */
export interface AlertSink {
  /** Of the recipient, or of the alert. */
  readonly id: string;
  /** `systole:NAME`, or the path of a program. */
  readonly path: string;
  readonly parameters: Readonly<Record<string, string>>;
  /** The recipient's value. */
  readonly recipient?: string;
}

/** One call of one alert sink. `check` looks whether anything could be delivered from here at all. */
export type AlertCall = {
  readonly id: number;
  readonly sink: AlertSink;
  readonly timeoutMs: number;
} & ({ readonly verb: "deliver"; readonly alert: Alert } | { readonly verb: "check"; readonly alert?: never });

export type AlertOutcome =
  | { readonly outcome: "done" }
  /** Trying again is of no use: the plugin is not here, its parameters are wrong, or it says so itself. */
  | { readonly outcome: "refused"; readonly reason: string }
  /** There is nobody any more, until the recipient's configuration changes. */
  | { readonly outcome: "gone"; readonly reason: string }
  /** `retryAfterMs`: the recipient wants to be left alone for so long. */
  | { readonly outcome: "error"; readonly reason: string; readonly retryAfterMs?: number }
  | { readonly outcome: "timeout"; readonly reason: string };

/**
 * The kinds of plugin that services call: what is asked, and what comes of it. Each call has a verb and a time, and an id that no other
 * call of its kind has in this life of the node.
 */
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

/** Call a plugin; exactly one outcome comes back, when the call's time is over at the latest. */
export type PluginCall<Kind extends CalledKind = CalledKind> = {
  [K in Kind]: { readonly type: "plugin-call"; readonly kind: K; readonly call: PluginCalls[K]["call"] };
}[Kind];

/** Nobody wants it any more: abort the call now. Its outcome still comes. */
export type PluginAbort<Kind extends CalledKind = CalledKind> = {
  [K in Kind]: {
    readonly type: "plugin-abort";
    readonly kind: K;
    readonly id: PluginCalls[K]["call"]["id"];
    readonly why: string;
  };
}[Kind];

/** What came of the call with this id. */
export type PluginOutcome<Kind extends CalledKind = CalledKind> = {
  [K in Kind]: {
    readonly type: "plugin-outcome";
    readonly kind: K;
    readonly id: PluginCalls[K]["call"]["id"];
    readonly outcome: PluginCalls[K]["outcome"];
  };
}[Kind];
