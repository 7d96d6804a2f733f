// One operation, from its start to its result, as steps that each end in a single call of the agent.
//
// A native agent observes and acts; whether the act worked is read, not believed. `start` is: call start, then monitor, at once and
// then with a growing pause, until it is read as running or the time is over; `stop`, `promote` and `demote` likewise. A service that
// is starting or stopping may be read as failed on the way. One that changes its role ran before, so there "failed" ends the operation at once.
//
// Before a start, the agent is asked first whether the service runs already, because `start` is only called when it is stopped. That
// call is saved where it would tell nothing new: when the last thing read in this life of the node was "stopped" and nothing has been
// done to the resource since. Nobody but this executor starts it here, and a service that was started by hand in the meantime is
// what the reading afterwards, and idempotent agents, are for. Each call may cost a process, and this one is on the way of a failover.
//
// A stop that fails costs the node its power. So what a stop says is not believed either way: nothing runs where nothing is read as running. And an
// agent that gave no answer (its process died, or was late on a busy machine) has said nothing: it is asked again while there is time.
//
// The time in which the agent's sandbox starts is added to the deadline: a slow machine is no failure of the service.
//
// After a failed reload the service is read, too. If it still runs, recovery would only stop it and then fail to start it with the same bad
// configuration. So the operation counts as done, and keeps the error as its reason (model/failed-reload.ts).

import { backoff } from "../../kernel/backoff.ts";
import { isReload } from "../../model/failed-reload.ts";
import type { AgentCall, AgentOutcome, AgentVerb, Outdated } from "../calls.ts";
import type { Operation, OperationResult } from "../messages.ts";
import {
  type Ending,
  endingOf,
  isLasting,
  isNative,
  OCF_FAILED_PROMOTED,
  OCF_GENERIC_ERROR,
  OCF_NOT_RUNNING,
  OCF_OK,
  OCF_RUNNING_PROMOTED,
  stateAfter,
  verbOf,
} from "./ocf.ts";

/** Time for an operation that names none. */
export const DEFAULT_OPERATION_TIMEOUT_MS = 20_000;
/** Pause before the second reading back; the first is at once. Doubled each time. */
export const READ_BACK_FIRST_MS = 20;
/** The longest pause between two readings back. */
export const READ_BACK_MAX_MS = 1000;
/** Added to the timeout of a reload: the service is read even if the reload has used all of it. */
export const RELOAD_READ_BACK_MS = 10_000;
/** The most that is added for the start of a sandbox. Below the default of `cluster-delay`, after which the coordinator gives the operation up. */
export const MAX_STARTUP_MS = 45_000;

/** What was last read of a resource in this life of the node, as long as it holds: any action unsettles it. */
export interface Seen {
  readonly rc: number;
  readonly atMs: number;
}

/** What a run wants next. */
export type Next =
  | { readonly next: "call"; readonly verb: AgentVerb; readonly timeoutMs: number }
  | { readonly next: "pause"; readonly untilMs: number }
  | { readonly next: "end"; readonly ending: Ending };

type AgentState = Extract<AgentOutcome, { outcome: "state" }>["state"];

/** An operation that is being carried out. */
export class Run {
  readonly operation: Operation;
  readonly startedMs: number;
  /** Set when a probe has found the service running as it was configured earlier. */
  outdated: Outdated | undefined;
  #deadlineMs: number;
  /** When the last call was made. */
  #calledMs = 0;
  #startupMs = 0;
  readonly #wasPromoted: boolean;
  readonly #native: boolean;
  /** The end of the time until the deadline that is kept for reading. */
  readonly #reserveMs: number;
  #phase: "look" | "act" | "read" = "act";
  #pauseMs = READ_BACK_FIRST_MS;
  #lastRead = "";
  /** What the last reading before this began said, if it still holds. */
  #rcBefore: number | undefined;
  /** How the stop said that it failed, until it is read whether that matters. */
  #failedStop: Ending | undefined;
  /** The same for a reload. */
  #failedReload: Ending | undefined;
  /** Nobody answered the last act: it is done again when the reading does not show it done. */
  #isUnanswered = false;
  #unansweredActs = 0;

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

  /** The first step. */
  begin(seen: Seen | undefined, nowMs: number): Next {
    this.#rcBefore = seen?.rc;
    const { action } = this.operation;
    // What a demotion can reach depends on whether the service still runs.
    const asksFirst = action === "start" ? seen?.rc !== OCF_NOT_RUNNING : action === "demote" && seen === undefined;
    if (this.#native && asksFirst) {
      this.#phase = "look";
      return this.#call("monitor", nowMs);
    }
    return this.#act(nowMs);
  }

  /** The step after the outcome of a call. */
  outcome(outcome: AgentOutcome, nowMs: number): Next {
    if ("isStarting" in outcome) return this.#repeatAfterStartup(outcome.reason, nowMs);
    if (this.#phase === "act") return this.#acted(outcome, nowMs);
    if (this.#phase === "look") return this.#looked(outcome, nowMs);
    if (this.#failedReload !== undefined) return this.#readAfterReload(this.#failedReload, outcome, nowMs);
    return this.#wasRead(outcome, nowMs);
  }

  /** The step after a pause. */
  resume(nowMs: number): Next {
    return this.#phase === "act" ? this.#act(nowMs) : this.#read(nowMs);
  }

  /** How it ends when its time is over. */
  expire(nowMs: number): Ending {
    const took = Math.round(nowMs - this.startedMs);
    const read = this.#lastRead === "" ? "" : `; last read: ${this.#lastRead}`;
    const { action, resource } = this.operation;
    return {
      rc: OCF_GENERIC_ERROR,
      status: "timeout",
      reason: `${action} of ${resource.id} did not end within ${took} ms${read}`,
    };
  }

  #act(nowMs: number): Next {
    const verb = verbOf(this.operation.action);
    if (verb === undefined) {
      const reason = `no agent has an action ${this.operation.action}`;
      return { next: "end", ending: { rc: 3, status: "error", reason } };
    }
    this.#phase = "act";
    return this.#call(verb, nowMs, this.#reserveMs);
  }

  #call(verb: AgentVerb, nowMs: number, reserveMs = 0): Next {
    this.#calledMs = nowMs;
    return { next: "call", verb, timeoutMs: Math.max(1, this.#deadlineMs - nowMs - reserveMs) };
  }

  #repeatAfterStartup(reason: string, nowMs: number): Next {
    const addedMs = Math.min(nowMs - this.#calledMs, MAX_STARTUP_MS - this.#startupMs);
    this.#startupMs += addedMs;
    this.#deadlineMs += addedMs;
    if (this.#startupMs === MAX_STARTUP_MS) this.#lastRead = reason;
    return this.#phase === "act" ? this.#act(nowMs) : this.#call("monitor", nowMs);
  }

  #looked(outcome: AgentOutcome, nowMs: number): Next {
    if (this.operation.action === "demote") {
      // Only what was promoted is demoted.
      this.#rcBefore = endingOf(outcome, true).rc;
      return this.#act(nowMs);
    }
    if (outcome.outcome === "state" && outcome.state === "running") {
      return { next: "end", ending: { rc: OCF_OK, status: "done", reason: "" } };
    }
    if (isLasting(outcome)) return { next: "end", ending: endingOf(outcome, this.#wasPromoted) };
    return this.#act(nowMs);
  }

  #acted(outcome: AgentOutcome, nowMs: number): Next {
    const { action } = this.operation;
    if (action === "notify") return { next: "end", ending: { rc: OCF_OK, status: "done", reason: "" } };
    if (outcome.outdated !== undefined && action === "monitor" && this.operation.intervalMs === 0) {
      this.outdated = outcome.outdated;
      const { state } = outcome.outdated;
      return { next: "end", ending: endingOf(state ? { outcome: "state", state } : outcome, this.#wasPromoted) };
    }
    // The host, which knows better than an agent that was never called: nothing was ever started.
    if (outcome.outcome === "state" && action === "stop" && outcome.state === "stopped")
      return { next: "end", ending: { rc: OCF_OK, status: "done", reason: "" } };
    if (this.#native && isReload(action)) return this.#reloaded(outcome, nowMs);
    if (!this.#native || (stateAfter(action) === undefined && action !== "monitor"))
      return { next: "end", ending: endingOf(outcome, this.#wasPromoted) };
    if (outcome.outcome === "unknown") return this.#unanswered(outcome.reason, nowMs);
    if (action === "monitor") return { next: "end", ending: endingOf(outcome, this.#wasPromoted) };
    const succeeded = outcome.outcome === "done" || outcome.outcome === "state";
    if (!succeeded && action !== "stop") return { next: "end", ending: endingOf(outcome, this.#wasPromoted) };
    this.#failedStop = succeeded ? undefined : endingOf(outcome, this.#wasPromoted);
    this.#isUnanswered = false;
    return this.#read(nowMs);
  }

  #reloaded(outcome: AgentOutcome, nowMs: number): Next {
    if (outcome.outcome === "done") return { next: "end", ending: { rc: OCF_OK, status: "done", reason: "" } };
    const ending = endingOf(outcome, this.#wasPromoted);
    // An agent that cannot reload takes the change by a restart.
    if (outcome.outcome === "error" && outcome.code === "unimplemented") return { next: "end", ending };
    this.#failedReload = ending;
    return this.#read(nowMs);
  }

  #readAfterReload(failure: Ending, outcome: AgentOutcome, nowMs: number): Next {
    if (outcome.outcome === "unknown") return this.#pause(nowMs);
    const runs = outcome.outcome === "state" && (outcome.state === "running" || outcome.state === "promoted");
    if (!runs) return { next: "end", ending: failure };
    return { next: "end", ending: { rc: OCF_OK, status: "done", reason: failure.reason || "no reason given" } };
  }

  #unanswered(reason: string, nowMs: number): Next {
    this.#lastRead = reason;
    if (this.operation.action === "monitor") return this.#pause(nowMs);
    this.#isUnanswered = true;
    this.#unansweredActs += 1;
    return this.#read(nowMs);
  }

  #read(nowMs: number): Next {
    this.#phase = "read";
    return this.#call("monitor", nowMs);
  }

  #wasRead(outcome: AgentOutcome, nowMs: number): Next {
    const { action } = this.operation;
    if (outcome.outcome === "state" && this.#isReached(outcome.state)) {
      return { next: "end", ending: { rc: OCF_OK, status: "done", reason: "" } };
    }
    if (this.#failedStop !== undefined && outcome.outcome !== "unknown")
      return { next: "end", ending: this.#failedStop };
    if (isLasting(outcome)) return { next: "end", ending: endingOf(outcome, this.#wasPromoted) };
    this.#lastRead = outcome.outcome === "state" ? outcome.state : (outcome.reason ?? outcome.outcome);
    if (outcome.outcome === "state" && outcome.reason) this.#lastRead += ` (${outcome.reason})`;
    if (outcome.outcome === "state" && isFinalFailure(action, outcome.state))
      return { next: "end", ending: this.#readAsFailed() };
    // Before an unanswered start has acted, the failure may be an old one.
    if (outcome.outcome === "state" && outcome.final && action === "start" && !this.#isUnanswered)
      return { next: "end", ending: this.#readAsFailed() };
    if (this.#isUnanswered && outcome.outcome === "state") {
      if (action !== "stop" && this.#unansweredActs > 1) return { next: "end", ending: this.#diedTwice() };
      this.#phase = "act";
    }
    return this.#pause(nowMs);
  }

  /** A promoted service that has ended or failed is demoted before it is stopped and started anew: nobody is to wait for it to run. */
  #isReached(state: AgentState): boolean {
    const { action } = this.operation;
    const wasDown = this.#rcBefore === OCF_NOT_RUNNING || this.#rcBefore === OCF_FAILED_PROMOTED;
    return state === stateAfter(action) || (action === "demote" && state === "stopped" && wasDown);
  }

  #readAsFailed(): Ending {
    const { action, resource } = this.operation;
    const reason = `after the ${action}, the monitor of ${resource.id} reports: ${this.#lastRead}`;
    return { rc: OCF_GENERIC_ERROR, status: "error", reason };
  }

  /** A stop is tried as long as there is time; what its agent dies of twice is better tried elsewhere. */
  #diedTwice(): Ending {
    const { action, resource } = this.operation;
    const reason = `${action} of ${resource.id} had no answer twice; last read: ${this.#lastRead}`;
    return { rc: OCF_GENERIC_ERROR, status: "error", reason };
  }

  #pause(nowMs: number): Next {
    const untilMs = nowMs + this.#pauseMs;
    this.#pauseMs = backoff(1, this.#pauseMs, READ_BACK_MAX_MS);
    return { next: "pause", untilMs };
  }
}

/** Whether no further reading can be expected to show the action done. A demotion may restart the service, so it may be stopped for a moment. */
function isFinalFailure(action: string, state: AgentState): boolean {
  return action === "promote" ? state === "failed" || state === "stopped" : action === "demote" && state === "failed";
}

/** What is known of the resource after an operation ended so; undefined when it has to be looked at again. */
export function seenAfter(operation: Operation, ending: Ending, nowMs: number): Seen | undefined {
  if (ending.status !== "done") return undefined;
  if (operation.action === "monitor") {
    const known = [OCF_OK, OCF_NOT_RUNNING, OCF_RUNNING_PROMOTED, OCF_FAILED_PROMOTED].includes(ending.rc);
    return known ? { rc: ending.rc, atMs: nowMs } : undefined;
  }
  if (!isNative(operation.resource) || ending.rc !== OCF_OK) return undefined;
  switch (stateAfter(operation.action)) {
    case "running":
      return { rc: OCF_OK, atMs: nowMs };
    case "stopped":
      return { rc: OCF_NOT_RUNNING, atMs: nowMs };
    case "promoted":
      return { rc: OCF_RUNNING_PROMOTED, atMs: nowMs };
    case undefined:
      return undefined;
  }
}

/** Whether this is the result of a reload that failed and left the service running. */
export function isSurvivedReload({ operation, rc, status, reason }: OperationResult): boolean {
  return (
    isReload(operation.action) && isNative(operation.resource) && status === "done" && rc === OCF_OK && reason !== ""
  );
}

/** The call that carries out one step of an operation. */
export function agentCall(id: number, operation: Operation, verb: AgentVerb, timeoutMs: number): AgentCall {
  const { resource, parameters, meta } = operation;
  const intervalMs = verb === "monitor" && operation.action === "monitor" ? operation.intervalMs : 0;
  return { id, resource, verb, parameters, meta, timeoutMs, intervalMs };
}
