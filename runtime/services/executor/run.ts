// Executes one operation as a sequence of agent calls. A script verifies its own result, so its operation is usually a
// single call. The operation of a native agent (a plugin) has up to three phases:
//
// 1. Precheck. A start is preceded by a monitor, unless the resource was last seen stopped in this incarnation.
// Omitting it saves a call during failover. If somebody has started the service meanwhile, no harm is done, because
// agents are idempotent. A demote is preceded by a monitor if the state is not known.
//
// 2. Action. If the agent gives no response, or cannot be called, the call is repeated while there is time.
//
// 3. Read-back. After a start, stop, promote or demote, `monitor` is polled with backoff until the state is reached or
// time runs out. "failed" is tolerated while starting or stopping, but ends a role change at once.
//
// A failed stop gets the node fenced, so the read-back decides, and not the stop's own result. If the service stays
// failed, the stop is repeated once, because an administrator may have started the service meanwhile.
//
// If the service still runs after a failed reload, recovery would only stop it and fail to start it with the same
// configuration. So the reload counts as done, and keeps the error as its reason (model/history/failed-reload.ts).
//
// The time that the sandbox needs to start extends the deadline, because a slow machine is no failure of the service.
//
// README.md has the terms and an example.

import { backoff } from "../../kernel/backoff.ts";
import { isPlainState, OCF } from "../../model/cib/ocf-codes.ts";
import { isReload } from "../../model/history/failed-reload.ts";
import type { AgentCall, AgentOutcome, AgentVerb, Outdated, ResourceIdentity } from "../calls.ts";
import { isProbeOperation, type Operation, type OperationResult } from "../operation.ts";
import { type ExitStatus, exitStatusOf, isNative, isPermanentError, stateAfter, stateCode, verbOf } from "./ocf.ts";

/** For an operation without a configured timeout. */
export const DEFAULT_OPERATION_TIMEOUT_MS = 20_000;
/** Backoff between read-backs; the first is immediate. */
export const READ_BACK_FIRST_MS = 20;
export const READ_BACK_MAX_MS = 1000;
/** A read-back that had less time than this was cut short by the operation's deadline. */
const SHORT_READ_MS = 2 * READ_BACK_MAX_MS;
/** Added to a reload's timeout, so that the service is checked even if the reload used all of it. */
export const RELOAD_READ_BACK_MS = 10_000;
/**
 * The longest extension for sandbox startup. Below the default `cluster-delay`, after which the coordinator gives up.
 */
export const MAX_STARTUP_MS = 45_000;

/** A resource's last observed state in this incarnation. Any action invalidates it. */
export interface Observation {
  readonly rc: number;
  readonly atMs: number;
}

/** The next step of an operation, for the executor to take. */
export type Next =
  | { readonly next: "call"; readonly verb: AgentVerb; readonly timeoutMs: number }
  | { readonly next: "pause"; readonly untilMs: number }
  | { readonly next: "end"; readonly exit: ExitStatus };

const SUCCESS: Next = { next: "end", exit: { rc: OCF.ok, status: "done", reason: "" } };

type AgentState = Extract<AgentOutcome, { outcome: "state" }>["state"];

export class OperationRun {
  readonly operation: Operation;
  readonly startedMs: number;
  /** Set if a probe found the service running with an earlier configuration. */
  outdated: Outdated | undefined;
  #deadlineMs: number;
  #calledMs = 0;
  #startupMs = 0;
  readonly #wasPromoted: boolean;
  /**
   * Whether the agent that serves the calls is native. After a change of agent, that is the agent of the start record,
   * and not the one that the operation names.
   */
  #native: boolean;
  /** Time before the deadline that is reserved for the read-back. */
  readonly #reserveMs: number;
  #phase: "precheck" | "action" | "read-back" = "action";
  #pauseMs = READ_BACK_FIRST_MS;
  /** The last state or error that was read, for the reason of a failure. */
  #lastRead = "";
  /** What the host has found out during the current call. */
  #diagnosis = "";
  /** The exit code that was observed before this operation, if any. */
  #rcBefore: number | undefined;
  /**
   * The failure of a stop, kept until the read-back shows whether it matters. `#failedReload` is the same for a reload.
   */
  #failedStop: ExitStatus | undefined;
  #failedReload: ExitStatus | undefined;
  /** The last action had no response, and is repeated unless the read-back shows it done. */
  #isUnanswered = false;
  #unansweredActs = 0;
  #isStopRepeated = false;
  /** False as long as the agent could not be called for the action. */
  #hasActed = false;

  constructor(operation: Operation, wasPromoted: boolean, nowMs: number) {
    this.operation = operation;
    this.#wasPromoted = wasPromoted;
    this.#native = isNative(operation.resource);
    this.startedMs = nowMs;
    const timeoutMs = operation.timeoutMs > 0 ? operation.timeoutMs : DEFAULT_OPERATION_TIMEOUT_MS;
    this.#reserveMs = this.#native && isReload(operation.action) ? RELOAD_READ_BACK_MS : 0;
    this.#deadlineMs = nowMs + timeoutMs + this.#reserveMs;
  }

  get deadlineMs(): number {
    return this.#deadlineMs;
  }

  begin(observed: Observation | undefined, nowMs: number): Next {
    this.#rcBefore = observed?.rc;
    const { action } = this.operation;

    // A demote needs the state before it, because its goal depends on whether the service still runs (`#isReached`).
    const needsPrecheck =
      action === "start" ? observed?.rc !== OCF.notRunning : action === "demote" && observed === undefined;
    if (this.#native && needsPrecheck) {
      this.#phase = "precheck";
      return this.#call("monitor", nowMs);
    }
    return this.#act(nowMs);
  }

  outcome(outcome: AgentOutcome, nowMs: number): Next {
    this.#diagnosis = "";
    if ("isStarting" in outcome) return this.#repeatAfterStartup(outcome.reason, nowMs);
    if (outcome.outcome === "error" && outcome.doubt === "uncallable") return this.#retry(outcome.reason, nowMs);

    if (this.#phase !== "precheck") this.#hasActed = true;
    if (this.#phase === "action" && outcome.servedBy !== undefined) this.#native = isNative(outcome.servedBy);
    if (this.#phase === "action") return this.#afterAction(outcome, nowMs);
    if (this.#phase === "precheck") return this.#afterPrecheck(outcome, nowMs);
    if (this.#failedReload !== undefined) return this.#readAfterReload(this.#failedReload, outcome, nowMs);
    return this.#afterReadBack(outcome, nowMs);
  }

  /** Continues after a backoff. */
  resume(nowMs: number): Next {
    return this.#phase === "action" ? this.#act(nowMs) : this.#read(nowMs);
  }

  /** Adds to the reason if the current call times out. */
  diagnose(text: string): void {
    this.#diagnosis = text;
  }

  /** The result on timeout. */
  expire(nowMs: number): ExitStatus {
    const took = Math.round(nowMs - this.startedMs);
    const read = this.#lastRead === "" ? "" : `; last read: ${this.#lastRead}`;
    const diagnosis = this.#diagnosis === "" ? "" : `; ${this.#diagnosis}`;
    const { action, resource } = this.operation;
    const hasReturned = action === "stop" && this.#phase === "read-back" && !this.#isUnanswered && !this.#failedStop;
    const what = hasReturned ? "has returned, but its monitor did not confirm it" : "did not end";
    const reason = `${action} of ${resource.id} ${what} within ${took} ms${read}${diagnosis}`;
    return { rc: OCF.genericError, status: "timeout", reason };
  }

  #act(nowMs: number): Next {
    const verb = verbOf(this.operation.action);
    if (verb === undefined) {
      const reason = `no agent has an action ${this.operation.action}`;
      // 3 is the OCF code for "unimplemented".
      return { next: "end", exit: { rc: 3, status: "error", reason } };
    }
    this.#phase = "action";
    return this.#call(verb, nowMs, this.#reserveMs);
  }

  #call(verb: AgentVerb, nowMs: number, reserveMs = 0): Next {
    this.#calledMs = nowMs;
    return { next: "call", verb, timeoutMs: Math.max(1, this.#deadlineMs - nowMs - reserveMs) };
  }

  /**
   * Handles a call that could not reach the agent: repeats it after a pause, or skips a precheck. If no action has
   * reached the agent and time is short, the operation fails before its deadline. At the deadline, nothing would tell
   * whether a call has reached the agent.
   */
  #retry(reason: string, nowMs: number): Next {
    if (this.#phase === "precheck") return this.#act(nowMs);

    this.#lastRead = reason;
    // The time for another try: the pause, twice the duration of this call, and a margin.
    const neededMs = this.#pauseMs + 2 * (nowMs - this.#calledMs) + READ_BACK_MAX_MS / 2;
    const isLast = !this.#hasActed && nowMs + neededMs >= this.#deadlineMs;
    if (!isLast) return this.#pause(nowMs);
    return { next: "end", exit: { rc: OCF.genericError, status: "error", reason, doubt: "uncallable" } };
  }

  /** Repeats a call for which the sandbox was still starting, and extends the deadline by the lost time. */
  #repeatAfterStartup(reason: string, nowMs: number): Next {
    const addedMs = Math.min(nowMs - this.#calledMs, MAX_STARTUP_MS - this.#startupMs);
    this.#startupMs += addedMs;
    this.#deadlineMs += addedMs;
    if (this.#startupMs === MAX_STARTUP_MS) this.#lastRead = reason;
    return this.#phase === "action" ? this.#act(nowMs) : this.#call("monitor", nowMs);
  }

  #afterPrecheck(outcome: AgentOutcome, nowMs: number): Next {
    if (this.operation.action === "demote") {
      // The resource was promoted, or it would not be demoted.
      this.#rcBefore = exitStatusOf(outcome, true).rc;
      return this.#act(nowMs);
    }
    if (outcome.outcome === "state" && outcome.state === "running") return SUCCESS;
    if (isPermanentError(outcome)) return { next: "end", exit: exitStatusOf(outcome, this.#wasPromoted) };
    return this.#act(nowMs);
  }

  #afterAction(outcome: AgentOutcome, nowMs: number): Next {
    const { action } = this.operation;
    if (action === "notify") return SUCCESS;
    if (outcome.outdated !== undefined && isProbeOperation(this.operation)) {
      this.outdated = outcome.outdated;
      const { state } = outcome.outdated;
      return { next: "end", exit: exitStatusOf(state ? { outcome: "state", state } : outcome, this.#wasPromoted) };
    }

    // The dispatcher answers a stop with this state if the resource was never started. There is nothing to read back.
    if (outcome.outcome === "state" && action === "stop" && outcome.state === "stopped") return SUCCESS;
    if (this.#native && isReload(action)) return this.#afterReload(outcome, nowMs);

    // A script's result is final, and so is that of an action without a state to read back.
    if (!this.#native || (stateAfter(action) === undefined && action !== "monitor"))
      return { next: "end", exit: exitStatusOf(outcome, this.#wasPromoted) };

    if (outcome.outcome === "unknown") return this.#unanswered(outcome.reason, nowMs);
    if (action === "monitor") return { next: "end", exit: exitStatusOf(outcome, this.#wasPromoted) };

    // A failed action ends the operation, except for a stop, which the read-back decides.
    const succeeded = outcome.outcome === "done" || outcome.outcome === "state";
    if (!succeeded && action !== "stop") return { next: "end", exit: exitStatusOf(outcome, this.#wasPromoted) };
    this.#failedStop = succeeded ? undefined : exitStatusOf(outcome, this.#wasPromoted);
    this.#isUnanswered = false;
    return this.#read(nowMs);
  }

  #afterReload(outcome: AgentOutcome, nowMs: number): Next {
    if (outcome.outcome === "done") return SUCCESS;
    const exit = exitStatusOf(outcome, this.#wasPromoted);
    // An agent that cannot reload takes the change by a restart.
    if (outcome.outcome === "error" && outcome.code === "unimplemented") return { next: "end", exit };
    this.#failedReload = exit;
    return this.#read(nowMs);
  }

  #readAfterReload(failure: ExitStatus, outcome: AgentOutcome, nowMs: number): Next {
    if (outcome.outcome === "unknown") return this.#pause(nowMs);
    const runs = outcome.outcome === "state" && (outcome.state === "running" || outcome.state === "promoted");
    if (!runs) return { next: "end", exit: failure };
    return { next: "end", exit: { rc: OCF.ok, status: "done", reason: failure.reason || "no reason given" } };
  }

  /**
   * Handles a call without a response. A monitor is repeated. After an action, the read-back shows whether it has
   * worked.
   */
  #unanswered(reason: string, nowMs: number): Next {
    this.#lastRead = reason;
    if (this.operation.action === "monitor") return this.#pause(nowMs);
    this.#isUnanswered = true;
    this.#unansweredActs += 1;
    return this.#read(nowMs);
  }

  #read(nowMs: number): Next {
    this.#phase = "read-back";
    return this.#call("monitor", nowMs);
  }

  /**
   * Judges one monitor of the read-back. The operation succeeds as soon as its goal is read, whatever the action has
   * returned. It fails at once if the stop had failed too, or if the error or the state is final. Otherwise the
   * read-back goes on, and the action is repeated if it had no response, or if it is a stop and the service stays
   * failed.
   */
  #afterReadBack(outcome: AgentOutcome, nowMs: number): Next {
    const { action } = this.operation;
    if (outcome.outcome === "state" && this.#isReached(outcome.state)) return SUCCESS;
    if (this.#failedStop !== undefined && outcome.outcome !== "unknown") return { next: "end", exit: this.#failedStop };
    if (isPermanentError(outcome)) return { next: "end", exit: exitStatusOf(outcome, this.#wasPromoted) };

    // If the operation's deadline has cut the last read short, keep what the earlier reads have found as the reason.
    if (outcome.outcome === "timeout" && this.#lastRead !== "" && this.#deadlineMs - this.#calledMs < SHORT_READ_MS)
      return this.#pause(nowMs);

    this.#lastRead = outcome.outcome === "state" ? outcome.state : (outcome.reason ?? outcome.outcome);
    if (outcome.outcome === "state" && outcome.reason) this.#lastRead += ` (${outcome.reason})`;
    if (outcome.outcome === "state" && isFinalFailure(action, outcome.state))
      return { next: "end", exit: this.#readAsFailed() };

    // A failure that the agent calls final ends a start. But if the start had no response, the failure may be an old
    // one.
    if (outcome.outcome === "state" && outcome.final && action === "start" && !this.#isUnanswered)
      return { next: "end", exit: this.#readAsFailed() };

    // The action had no response and has not reached its goal, so it is repeated after the pause.
    if (this.#isUnanswered && outcome.outcome === "state") {
      if (action !== "stop" && this.#unansweredActs > 1) return { next: "end", exit: this.#unansweredTwice() };
      this.#phase = "action";
    }

    // The service counts as staying failed once the backoff has reached its maximum.
    const staysFailed = outcome.outcome === "state" && outcome.state === "failed" && this.#pauseMs === READ_BACK_MAX_MS;
    if (action === "stop" && staysFailed && !this.#isStopRepeated) {
      this.#isStopRepeated = true;
      return this.#act(nowMs);
    }
    return this.#pause(nowMs);
  }

  /**
   * True if the state is the operation's goal. For the demotion of an instance that was already dead or failed,
   * "stopped" is enough: the plan demotes such an instance before it restarts it.
   */
  #isReached(state: AgentState): boolean {
    const { action } = this.operation;
    const wasDown = this.#rcBefore === OCF.notRunning || this.#rcBefore === OCF.failedPromoted;
    return state === stateAfter(action) || (action === "demote" && state === "stopped" && wasDown);
  }

  #readAsFailed(): ExitStatus {
    const { action, resource } = this.operation;
    const reason = `after the ${action}, the monitor of ${resource.id} reports: ${this.#lastRead}`;
    return { rc: OCF.genericError, status: "error", reason };
  }

  /**
   * The failure of an action that had no response twice, and is better tried on another node. A stop never ends this
   * way: it is repeated until its timeout.
   */
  #unansweredTwice(): ExitStatus {
    const { action, resource } = this.operation;
    const reason = `${action} of ${resource.id} had no answer twice; last read: ${this.#lastRead}`;
    return { rc: OCF.genericError, status: "error", reason };
  }

  #pause(nowMs: number): Next {
    const untilMs = nowMs + this.#pauseMs;
    this.#pauseMs = backoff(1, this.#pauseMs, READ_BACK_MAX_MS);
    return { next: "pause", untilMs };
  }
}

/** True if further polling is pointless. A demote may restart the service, so "stopped" is not final there. */
function isFinalFailure(action: string, state: AgentState): boolean {
  return action === "promote" ? state === "failed" || state === "stopped" : action === "demote" && state === "failed";
}

/** The state that a result proves, if any. */
export function observedAfter(operation: Operation, exit: ExitStatus, nowMs: number): Observation | undefined {
  if (exit.status !== "done") return undefined;
  if (operation.action === "monitor") {
    const known = isPlainState(exit.rc) || exit.rc === OCF.failedPromoted;
    return known ? { rc: exit.rc, atMs: nowMs } : undefined;
  }
  if (!isNative(operation.resource) || exit.rc !== OCF.ok) return undefined;
  const state = stateAfter(operation.action);
  return state && { rc: stateCode(state, false), atMs: nowMs };
}

/** True if a plugin cannot apply a change by a reload. That is no failure: its service is restarted instead. */
export function isRefusedReload({ operation, rc, status }: OperationResult): boolean {
  return isReload(operation.action) && isNative(operation.resource) && status === "done" && rc === OCF.unimplemented;
}

/** True for a failed reload that left the service running. */
export function isSurvivedReload({ operation, rc, status, reason }: OperationResult): boolean {
  return (
    isReload(operation.action) && isNative(operation.resource) && status === "done" && rc === OCF.ok && reason !== ""
  );
}

export function agentCall(id: number, operation: Operation, verb: AgentVerb, timeoutMs: number): AgentCall {
  const { resource, parameters, meta } = operation;
  const intervalMs = verb === "monitor" && operation.action === "monitor" ? operation.intervalMs : 0;
  const call = { id, resource, verb, parameters, meta, timeoutMs, intervalMs };
  const isPartOfStart = verb === "monitor" && (operation.action === "start" || operation.action === "migrate_from");
  return isPartOfStart ? { isPartOfStart, ...call } : call;
}

/** The call that ends a start record without stopping the service. */
export function releaseCall(id: number, resource: ResourceIdentity): AgentCall {
  const timeoutMs = DEFAULT_OPERATION_TIMEOUT_MS;
  return { id, resource, verb: "release", parameters: {}, meta: {}, timeoutMs, intervalMs: 0 };
}
