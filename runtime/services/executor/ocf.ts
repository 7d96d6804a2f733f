// Maps actions to agent verbs, and outcomes to the exit codes of the OCF Resource Agent API 1.1.

import { OCF } from "../../model/cib/ocf-codes.ts";
import type { Doubt } from "../../model/history/doubts.ts";
import type { AgentErrorCode, AgentOutcome, AgentVerb } from "../calls.ts";
import type { OperationStatus } from "../operation.ts";

const ERROR_CODES: Readonly<Record<AgentErrorCode, number>> = {
  generic: OCF.genericError,
  arguments: OCF.invalidParameter,
  unimplemented: OCF.unimplemented,
  privileges: OCF.insufficientPrivileges,
  "not-installed": OCF.notInstalled,
  "not-configured": OCF.notConfigured,
};

const VERBS: Readonly<Record<string, AgentVerb>> = {
  monitor: "monitor",
  start: "start",
  stop: "stop",
  promote: "promote",
  demote: "demote",
  notify: "notify",
  "reload-agent": "reload",
  reload: "reload",
  migrate_to: "migrateTo",
  migrate_from: "migrateFrom",
};

export function verbOf(action: string): AgentVerb | undefined {
  return VERBS[action];
}

/** The inverse of `verbOf`; the first action if there are two. */
export function actionOf(verb: AgentVerb): string {
  return Object.keys(VERBS).find((action) => VERBS[action] === verb) ?? verb;
}

export interface ExitStatus {
  readonly rc: number;
  readonly status: OperationStatus;
  readonly reason: string;
  readonly doubt?: Doubt;
}

/**
 * The exit status for an agent's outcome. With `wasPromoted`, the state "failed" becomes exit code 9 (failed promoted).
 */
export function exitStatusOf(outcome: AgentOutcome, wasPromoted: boolean): ExitStatus {
  const exit = plainExitStatus(outcome, wasPromoted);
  return outcome.doubt === undefined ? exit : { ...exit, doubt: outcome.doubt };
}

function plainExitStatus(outcome: AgentOutcome, wasPromoted: boolean): ExitStatus {
  const reason = outcome.reason ?? "";
  switch (outcome.outcome) {
    case "exit":
      return { rc: outcome.code, status: "done", reason };
    case "done":
      return { rc: OCF.ok, status: "done", reason };
    case "state":
      return { rc: stateCode(outcome.state, wasPromoted), status: "done", reason };
    case "error":
      return { rc: ERROR_CODES[outcome.code], status: "done", reason };
    case "timeout":
      return { rc: OCF.genericError, status: "timeout", reason };
    case "unknown":
      return { rc: OCF.genericError, status: "error", reason };
  }
}

export function stateCode(state: "running" | "promoted" | "stopped" | "failed", wasPromoted: boolean): number {
  if (state === "running") return OCF.ok;
  if (state === "promoted") return OCF.promoted;
  if (state === "stopped") return OCF.notRunning;
  return wasPromoted ? OCF.failedPromoted : OCF.genericError;
}

/** True for errors that a retry cannot fix. */
export function isPermanentError(outcome: AgentOutcome): boolean {
  return outcome.outcome === "error" && outcome.code !== "generic";
}

/** The state that a native agent's monitor must confirm after the action, if any. */
export function stateAfter(action: string): "running" | "stopped" | "promoted" | undefined {
  if (action === "start" || action === "demote" || action === "migrate_from") return "running";
  if (action === "stop") return "stopped";
  return action === "promote" ? "promoted" : undefined;
}

/**
 * True if the agent is a plugin (`ocf:systole:*`). The executor verifies the actions of these native agents. OCF
 * scripts and systemd units verify their own.
 */
export function isNative(resource: { readonly class: string; readonly provider?: string | undefined }): boolean {
  return resource.class === "ocf" && resource.provider === "systole";
}
