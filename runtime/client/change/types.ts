// The options and results of a configuration change.

import type { Problem } from "../../advice/problem.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibChange, CibVersion } from "../../kernel/messages.ts";
import type { EditPlan } from "../../model/edits/plan.ts";
import type { SystoleError } from "../../os/errors.ts";
import type { PlannedAction, ReleasedAction } from "../../services/scheduler/mod.ts";

/** The CIB without a change and with it, both before the cluster has acted on it. */
export interface CibPair {
  readonly before: Element;
  readonly after: Element;
}

/** Validates a change before it is sent. Returns warnings, and throws on errors. */
export type Check = (before: Element, after: Element) => Promise<readonly Problem[]>;

/** The estimated time from the stop of a service until it is back, with all that it waits for. */
export interface Interruption {
  readonly resource: string;
  readonly durationMs: number;
  /** How many recorded stops and starts of the resource the estimate is based on. */
  readonly stops: number;
  readonly starts: number;
}

export interface Progress {
  /**
   * `step`: a preparatory change was applied. `warning`: a safety check was skipped.
   * `incident`: an operation failed or a node was fenced; the cluster may recover. `waiting`: the work that is pending.
   */
  readonly kind: "step" | "warning" | "incident" | "waiting";
  readonly text: string;
}

export interface WaitOptions {
  /** Ends the wait, not the cluster's work. */
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
  /** Default: 10 minutes. */
  readonly timeoutMs?: number;
}

export interface PreviewOptions extends Pick<WaitOptions, "onProgress"> {
  /** Skips the veto of promoted instances, at the risk of losing data. */
  readonly forceSwitchover?: boolean;
}

/** The running services that a change would stop or move. */
export interface Impact {
  readonly actions: readonly ReleasedAction[];
  readonly interruptions: readonly Interruption[];
}

/** The wait options apply to changes that wait between two steps, such as a stop before a deletion. */
export interface ApplyOptions extends PreviewOptions, WaitOptions {
  /** Recorded in the history. */
  readonly reason?: string;
  /** Lets a lone node of the unfenced mode make the change. It may be discarded when the nodes meet again. */
  readonly acceptLoss?: boolean;
  /** Called before running services are interrupted. False cancels the change with `not-confirmed`. */
  readonly confirm?: (impact: Impact) => boolean | Promise<boolean>;
  /**
   * Called with a text for each danger: quorum or fencing ends, a stopped node is fenced, a service moves to a node
   * that is not ready, or a stop or standby misses its purpose. It cancels by throwing.
   */
  readonly onDanger?: (dangers: readonly string[]) => void | Promise<void>;
}

/** The scheduler's plan for a changed configuration. */
export interface Plan {
  /** The actions that the change causes. */
  readonly actions: readonly PlannedAction[];
  /** The actions that the cluster takes without the change, too. */
  readonly alreadyPlanned: readonly PlannedAction[];
  /** One sentence for each unmanaged service that keeps running with its old parameters. */
  readonly deferred: readonly string[];
  /** The results of pending probes may change the plan. */
  readonly probesPending: boolean;
  /** ACLs hide a part of the cluster, so no action can be predicted, and the lists are empty. */
  readonly isUnknown?: true;
}

/** A computed and checked change, without the scheduler's plan. */
export interface Draft extends EditPlan, CibPair {
  /** The version of `before`. */
  readonly version: CibVersion;
  /** The problems that the change would cause. A preview adds those of its plan. Secrets are not redacted. */
  readonly problems: readonly Problem[];
  /** The texts of the problems, except for the `dangers` of a preview. */
  readonly warnings: readonly string[];
  /** Secret values that a configuration file brings along or keeps. Redact them from any output. */
  readonly secrets: readonly string[];
}

/** How a change alters the content of a file. */
export interface FileDifference {
  readonly path: string;
  /** As in a unified diff, or one sentence if the content is not shown. */
  readonly lines: readonly string[];
}

export interface Preview extends Draft, Plan {
  /** Absent unless the content of a file changes. */
  readonly files?: readonly FileDifference[];
  /** The differences of the configuration section. Secrets are not redacted. */
  readonly diff: readonly CibChange[];
  /** Estimated downtime. */
  readonly interruptions: readonly Interruption[];
  /** What `apply` would pass to `onDanger`, unless it is among the warnings. */
  readonly dangers?: readonly string[];
  /** The error that `apply` would throw because of an agent's veto. */
  readonly veto?: SystoleError;
  /** Why ACLs would refuse the change. `warnings` says so too. */
  readonly denial?: string;
}

/** `Preview`, as `systole/client` exports it. */
export interface ReleasedPreview extends Omit<Preview, "actions" | "alreadyPlanned" | "problems"> {
  readonly problems?: readonly Problem[];
  readonly actions: readonly ReleasedAction[];
  readonly alreadyPlanned: readonly ReleasedAction[];
}

/** An outcome of a change that its author may not expect. */
export interface Risk {
  readonly code: "fencing-lost" | "not-moved" | "not-stopped" | "not-running" | "not-promoted";
  /** The resources or nodes that it concerns. */
  readonly subjects: readonly string[];
  readonly text: string;
}

/** The version of a configuration. The status may differ. */
export type Base = Pick<CibVersion, "adminEpoch" | "epoch">;

/** What an operator has seen of a change. It survives JSON. */
export interface Approval {
  readonly base: Base;
  /** An opaque key for each interruption and each risk. */
  readonly harms: readonly string[];
}

export interface ReviewedPreview extends Preview {
  readonly risks: readonly Risk[];
  readonly approval: Approval;
}

export interface Applied extends CibPair, Pick<EditPlan, "summary" | "notes">, Pick<Plan, "deferred"> {
  /** False if the configuration was already as requested. */
  readonly changed: boolean;
  readonly version: CibVersion;
  readonly warnings: readonly string[];
  /**
   * Waits until the cluster has carried the change out, and returns a sentence that says so. Where that would be
   * "Done.", `doneText` replaces it.
   * @throws SystoleError `held` if it failed; `still-starting` and the like on timeout or abort
   */
  settled(options?: WaitOptions & { readonly doneText?: string }): Promise<string>;
}
