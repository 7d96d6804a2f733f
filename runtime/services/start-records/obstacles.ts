// Decides the answer to a call that has not reached its agent, whatever the obstacle was. Also keeps the last known
// state in the record, on which that answer depends.
//
//   record  call                       the service and its node         answer
//   any     monitor                    the node has a shortage          cannot tell (executor/unknown-states.ts)
//   none    stop                                                        stopped (stops.ts)
//   none    any other                                                   the error
//   yes     monitor                    not known to have failed         runs on in its role, degraded
//   yes     monitor                    the node is broken               retried; fails at its timeout
//   yes     monitor                    has failed, or its role is open  failed
//   yes     stop, demote, reload, read-back                             retried; fails at its timeout
//   yes     any other                                                   the error
//
// The record is the node's start record of the resource (README.md). A role is open if the resource is promotable, and
// the record does not say whether it is promoted.

import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { DOUBT_TEXTS } from "../../model/history/doubts.ts";
import { type AgentCall, type AgentOutcome, FENCED_PROBE } from "../calls.ts";
import { exitStatusOf } from "../executor/ocf.ts";
import { isUnknownAnswer } from "../executor/unknown-states.ts";
import type { Attempt } from "./invocation.ts";
import { withOutcome } from "./readings.ts";
import type { StartRecord } from "./records.ts";

/** Marks an attempt as one that could not call the agent. The executor repeats such a call until its timeout. */
export function asRetried(attempt: Attempt): Attempt {
  return withOutcome(attempt, { outcome: "error", code: "generic", reason: reasonOf(attempt), doubt: "uncallable" });
}

/** The answer to a monitor of a recorded service whose agent cannot be called: the monitor rows of the table above. */
export function asUnmonitored(attempt: Attempt, call: AgentCall, record: StartRecord): Attempt {
  const { state } = record;
  const reason = reasonOf(attempt);
  if (attempt.obstacle === "dead-service" || state === "failed")
    return withOutcome(attempt, { outcome: "state", state: "failed", reason: `It has failed. ${reason}` });

  const isRoleOpen = state === undefined && hasRoles(call, record);
  if (attempt.obstacle === "broken-node" || isRoleOpen) return asRetried(attempt);

  const code = state === "promoted" ? OCF.degradedPromoted : OCF.degraded;
  return withOutcome(attempt, { outcome: "exit", code, reason, doubt: "uncallable" });
}

/**
 * Adds the record's last known state to the answer "cannot tell". The first probes after a fence get none, because the
 * fence has ended whatever the record says.
 */
export function withLastState(attempt: Attempt, call: AgentCall, record: StartRecord): Attempt {
  const { outcome } = attempt;
  if (!isUnknownAnswer(outcome) || FENCED_PROBE in call.meta) return attempt;

  const state = record.state ?? (hasRoles(call, record) ? "failed" : "unpromoted");
  return { ...attempt, outcome: { ...outcome, lastState: state === "unpromoted" ? "running" : state } };
}

function reasonOf({ outcome }: Attempt): string {
  return `${DOUBT_TEXTS.uncallable} ${outcome.reason ?? "no reason given"}`;
}

function hasRoles({ meta }: AgentCall, { cloneMeta = meta }: StartRecord): boolean {
  return Number(cloneMeta["promoted_max"] ?? cloneMeta["master_max"]) > 0;
}

/** The `state` of a record after a call that has reached the agent. */
export function recordedStateAfter(call: AgentCall, outcome: AgentOutcome, record: StartRecord): StartRecord["state"] {
  const { verb, isPartOfStart } = call;
  if (verb === "notify" || verb === "action" || verb === "veto" || verb === "reload") return record.state;
  if (verb === "stop" || verb === "migrateTo") return "failed";

  // The monitor was cancelled, has lost its sandbox, or cannot tell.
  if (verb === "monitor" && outcome.outcome === "unknown") return record.state;

  const seen = outcome.outdated?.state;
  const rc = withoutDegradation(exitStatusOf(seen ? { outcome: "state", state: seen } : outcome, false).rc);
  if (rc === OCF.promoted || (rc === OCF.ok && verb === "promote")) return "promoted";
  if (rc === OCF.ok) return hasRoles(call, record) ? "unpromoted" : undefined;
  // A service that is starting may not be visible yet.
  return isPartOfStart ? record.state : "failed";
}
