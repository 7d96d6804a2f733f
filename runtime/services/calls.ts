// Plugin calls and their outcomes. The services decide deadlines, retries and read-back; the host performs each call
// and reports exactly one outcome. Every kind of plugin uses the same sequence: `plugin-call`, optionally
// `plugin-abort`, then `plugin-outcome`.

import type { Alert, Notice } from "../../sdk/mod.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { ArbiterCall, ArbiterOutcome } from "../kernel/messages.ts";
import type { agentCallSchema, agentOutcomeSchema } from "./wire/agent-calls.ts";
import type { deviceCallSchema, deviceOutcomeSchema, offTimingSchema } from "./wire/fencer.ts";
import type { Infer } from "./wire/fields.ts";
import type { resourceSchema } from "./wire/operations.ts";

/** Call ids reserved per millisecond between two incarnations. */
const IDS_PER_MS = 1024;
/** Incarnations are epoch milliseconds. Until 2109 they stay below this, and the ids stay exact. */
const INCARNATIONS = 2 ** 42;

/** Call ids start above those of all earlier incarnations: a remote call may be answered after a restart. */
export function firstCallId(incarnation: Incarnation): number {
  return (incarnation % INCARNATIONS) * IDS_PER_MS;
}

/** A resource and its agent (`class:provider:type`). A clone instance's id has its number: `db:0`. */
export interface ResourceIdentity extends Infer<typeof resourceSchema> {}

export type AgentVerb = AgentCall["verb"];

/**
 * Operator requests. They are not operations: they leave no history, and cannot fail the resource.
 * - `action`: named by the meta attribute `action`. The `reason` of "done" is the message for the operator.
 * - `reload`: has the meta attribute `REQUESTED_RELOAD`.
 * - `veto`: `target` names the node to be promoted, if any; `preview` is set if no change follows. "error" refuses the
 *   switchover, and "done" allows it, as it does for scripts and agents without a veto. With `stopping`, a
 *   space-separated list of nodes, it is about the stop of those instances instead.
 */
export type RequestVerb = "action" | "reload" | "veto";

export interface AgentCall extends Infer<typeof agentCallSchema> {}

export type AgentErrorCode = Extract<AgentOutcome, { outcome: "error" }>["code"];

/** Parameter metadata that the scheduler needs to handle a change. */
export type ParameterNotes = NonNullable<AgentOutcome["notes"]>;

/**
 * A timeout that is not the agent's fault: the plugin's sandbox is still starting. Only the executor gets this outcome.
 * It retries the call, and does not count the lost time.
 */
export type StillStarting = Extract<AgentOutcome, { isStarting: true }>;

/**
 * Marks the probe of a deleted resource. The probe has no parameters: the host remembers those of the start.
 *
 * This and the following marks are meta attributes of an agent call.
 */
export const DELETED_PROBE = "systole_deleted";

/** Marks a probe on a node that is back after its fence, which has ended all unfinished operations. */
export const FENCED_PROBE = "systole_fenced";

/** Marks the first probe of a recorded service after a crash of the node's process. */
export const CRASH_PROBE = "systole_after_crash";

/**
 * Marks the stop of a stray copy: a service that runs although the cluster has neither started it nor found it by a
 * probe. Such a stop is not an operation, so it leaves no history.
 */
export const STRAY_STOP = "systole_stray";

/** Marks the reload that an operator has requested: the service rereads its files, and no parameter changes. */
export const REQUESTED_RELOAD = "systole_requested_reload";

/** Marks a monitor that only answers a question. It changes no start record, score, attribute, state or report. */
export const UNRECORDED_MONITOR = "systole_unrecorded";

/** Without this mark, a daemon below `FEATURES.unaskedUnknown` withholds a monitor's answer "state unknown". */
export const TAKES_UNKNOWN = "systole_takes_unknown";

/** Without this mark, a daemon omits the `doubt` of an outcome, which an owner below `FEATURES.doubts` would drop. */
export const TAKES_DOUBT = "systole_takes_doubt";

/** Without this mark, a daemon omits the cause `name` of a preflight, which an owner below `FEATURES.nameCauses` rejects. */
export const TAKES_NAME_CAUSE = "systole_takes_name_cause";

/** A probe found the service running with other parameters or another agent than configured. */
export type Outdated = NonNullable<AgentOutcome["outdated"]>;

export type AgentOutcome = Infer<typeof agentOutcomeSchema>;

export interface DeviceCall extends Infer<typeof deviceCallSchema> {}

/** Delays that a device declares, counted from when it first reads "off". */
export interface OffTiming extends Infer<typeof offTimingSchema> {}

export type DeviceOutcome = Infer<typeof deviceOutcomeSchema>;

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
} & AlertWork;

export type AlertWork =
  | { readonly verb: "deliver"; readonly alert: Alert; readonly notice?: never }
  | { readonly verb: "notify"; readonly alert?: never; readonly notice: Notice }
  | { readonly verb: "check"; readonly alert?: never; readonly notice?: never };

/** What a sink takes: it has `deliver`, it has `notify`, and it asks for `reminders`. */
export interface SinkAbilities {
  readonly events: boolean;
  readonly notices: boolean;
  readonly reminders: boolean;
}

export type AlertOutcome =
  /** `abilities` answers the check of a plugin. `isUnconfirmed`: it was sent by a protocol without acknowledgements. */
  | { readonly outcome: "done"; readonly abilities?: SinkAbilities; readonly isUnconfirmed?: true }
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
