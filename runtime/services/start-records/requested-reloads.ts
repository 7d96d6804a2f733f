// The reload that an operator requests. The service keeps its agent and parameters, and a monitor reads the result
// back.

import type { AgentCall } from "../calls.ts";
import type { Attempt, Steps } from "./invocation.ts";
import type { Job } from "./job.ts";
import { hasSucceeded, readingOf, withOutcome } from "./readings.ts";
import { identityOf, type StartRecords } from "./records.ts";
import { observe } from "./secrets.ts";
import { isUnsupportedRequest, reload } from "./starts.ts";

/**
 * Gives a requested reload the recorded agent and parameters, because only the plan decides whether a changed
 * configuration needs a restart. After a failed reload, the call gets the parameters of that attempt, which the plan
 * counts as applied.
 */
export function asRecorded(call: AgentCall, records: StartRecords): AgentCall {
  const { id } = call.resource;
  const record = records.of(id);
  if (record === undefined) return call;

  const { parameters } = record.failedReload ?? record;
  return { ...call, resource: identityOf(id, record.type), parameters };
}

/**
 * Reloads the service, and checks that it still runs. As for any request, a script's exit code becomes "done" or
 * "error".
 */
export function* requestedReload(job: Job): Steps {
  if (job.record === undefined) return failure("The cluster does not run it there.");

  const attempt = yield* reload(job);
  const { outcome } = attempt;
  if (isUnsupportedRequest(job.call, outcome))
    return withOutcome(attempt, {
      outcome: "error",
      code: "unimplemented",
      reason: outcome.reason || "It has no reload.",
    });
  if (!hasSucceeded(attempt))
    return outcome.outcome === "exit" ? failure(outcome.reason || `Exit code ${outcome.code}.`) : attempt;

  const seen = (yield* observe(job, job.record)).outcome;
  if (readingOf(seen) === "active")
    return outcome.outcome === "done" ? attempt : withOutcome(attempt, { outcome: "done" });
  return failure(`Its monitor does not find it running afterwards. ${seen.reason ?? ""}`.trim());
}

function failure(reason: string): Attempt {
  return { outcome: { outcome: "error", code: "generic", reason } };
}
