// The dispatcher of agent calls, for plugins and scripts alike: chooses the agent and parameters of each call, and
// maintains the start records.
//
// Only a start or reload uses the configuration. A resource that has a record is monitored and stopped as it was
// started, and stays recorded until it is seen stopped or is released. README.md has the terms and the reasons.

import { given } from "../../kernel/objects.ts";
import { type AgentCall, type AgentOutcome, REQUESTED_RELOAD, STRAY_STOP } from "../calls.ts";
import type { Steps } from "./invocation.ts";
import { Job, type NodeMemory } from "./job.ts";
import { monitor } from "./monitors.ts";
import { recordedStateAfter } from "./obstacles.ts";
import { configuredAs, type StartRecords } from "./records.ts";
import { asRecorded, requestedReload } from "./requested-reloads.ts";
import { act, invokeConfigured } from "./secrets.ts";
import { isStarting, recordFailedReload, reload, start } from "./starts.ts";
import { end, nothingToStop, stop } from "./stops.ts";
import { unfinishedAfter } from "./unfinished.ts";

/** One call of the executor, as steps for the plugin host to perform. */
export interface Dispatch {
  readonly steps: Steps;
  /** The outcome if the call times out or is aborted. `steps` must not be resumed then. */
  interrupted(outcome: AgentOutcome & { readonly reason: string }): AgentOutcome;
}

export class Dispatcher {
  readonly #node: NodeMemory;

  constructor(records: StartRecords, operationParameters: NodeMemory["operationParameters"]) {
    this.#node = { records, operationParameters, readBacks: new Map() };
  }

  dispatch(call: AgentCall): Dispatch {
    const job = new Job(REQUESTED_RELOAD in call.meta ? asRecorded(call, this.#node.records) : call, this.#node);
    return { steps: perform(job), interrupted: (outcome) => interrupted(job, outcome) };
  }
}

function* perform(job: Job): Steps {
  // A stray copy has no record, so its stop uses the configuration. If there is a record, the copy is no stray.
  if (STRAY_STOP in job.call.meta) {
    if (job.mayRun) return { outcome: { outcome: "error", code: "generic", reason: "The cluster runs it there." } };
    return yield* invokeConfigured(job, configuredAs(job.call));
  }

  const attempt = yield* performVerb(job);
  if (attempt.obstacle === undefined || attempt.obstacle === "dead-service") recordState(job, attempt.outcome);
  return attempt;
}

function* performVerb(job: Job): Steps {
  const { call } = job;
  if (isStarting(call.verb)) return yield* start(job);

  switch (call.verb) {
    case "monitor":
      return yield* monitor(job);
    case "stop":
      return yield* stop(job);
    case "reload":
      return yield* REQUESTED_RELOAD in call.meta ? requestedReload(job) : reload(job);
    case "demote":
    case "migrateTo":
      return yield* end(job, job.record ?? configuredAs(call));
    case "release":
      job.forget();
      return { outcome: { outcome: "done" } };
    default: {
      const basis = job.asStarted();
      return yield* basis === undefined ? invokeConfigured(job, configuredAs(call)) : act(job, basis);
    }
  }
}

function interrupted(job: Job, outcome: AgentOutcome & { readonly reason: string }): AgentOutcome {
  const { call, isInvoked } = job;
  if (isInvoked) recordState(job, outcome);
  if (call.verb === "reload" && outcome.outcome === "timeout") recordFailedReload(job, outcome.reason);

  const isUntriedStop = call.verb === "stop" && !isInvoked && !job.mayRun;
  return isUntriedStop ? nothingToStop(job, outcome.reason) : outcome;
}

/** Writes to the record what the outcome says about the service's state and its unfinished operation. */
function recordState(job: Job, outcome: AgentOutcome): void {
  const { call, record } = job;
  if (record === undefined) return;

  const { state: stateBefore, unfinished: unfinishedBefore, ...rest } = record;
  const state = recordedStateAfter(call, outcome, record);
  const unfinished = unfinishedAfter(call, outcome, record);
  if (state !== stateBefore || unfinished !== unfinishedBefore)
    job.update({ ...rest, ...given({ state, unfinished }) });
}
