// Maps actions to agent verbs, and outcomes to the exit codes of the OCF Resource Agent API 1.1.

import type { AgentErrorCode, AgentOutcome, AgentVerb } from "../calls.ts";
import type { OperationStatus } from "../operation.ts";

export const OCF_OK = 0;
export const OCF_GENERIC_ERROR = 1;
export const OCF_NOT_INSTALLED = 5;
export const OCF_NOT_RUNNING = 7;
export const OCF_RUNNING_PROMOTED = 8;
export const OCF_FAILED_PROMOTED = 9;
const OCF_DEGRADED = 190;
const OCF_DEGRADED_PROMOTED = 191;

/** A degraded service counts as running. */
export function withoutDegradation(rc: number): number {
  if (rc === OCF_DEGRADED) return OCF_OK;
  return rc === OCF_DEGRADED_PROMOTED ? OCF_RUNNING_PROMOTED : rc;
}

const ERROR_CODES: Readonly<Record<AgentErrorCode, number>> = {
  generic: OCF_GENERIC_ERROR,
  arguments: 2,
  unimplemented: 3,
  privileges: 4,
  "not-installed": OCF_NOT_INSTALLED,
  "not-configured": 6,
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
}

/** `wasPromoted` selects exit code 9 for a failure. */
export function exitStatusOf(outcome: AgentOutcome, wasPromoted: boolean): ExitStatus {
  const reason = outcome.reason ?? "";
  switch (outcome.outcome) {
    case "exit":
      return { rc: outcome.code, status: "done", reason };
    case "done":
      return { rc: OCF_OK, status: "done", reason };
    case "state":
      return { rc: stateCode(outcome.state, wasPromoted), status: "done", reason };
    case "error":
      return { rc: ERROR_CODES[outcome.code], status: "done", reason };
    case "timeout":
      return { rc: OCF_GENERIC_ERROR, status: "timeout", reason };
    case "unknown":
      return { rc: OCF_GENERIC_ERROR, status: "error", reason };
  }
}

function stateCode(state: "running" | "promoted" | "stopped" | "failed", wasPromoted: boolean): number {
  if (state === "running") return OCF_OK;
  if (state === "promoted") return OCF_RUNNING_PROMOTED;
  if (state === "stopped") return OCF_NOT_RUNNING;
  return wasPromoted ? OCF_FAILED_PROMOTED : OCF_GENERIC_ERROR;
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

/** The executor verifies the actions of native agents. OCF scripts and systemd units do that themselves. */
export function isNative(resource: { readonly class: string; readonly provider?: string | undefined }): boolean {
  return resource.class === "ocf" && resource.provider === "systole";
}
