// Stops, demotions and migrations, and their read-back. They use the start record, whatever has become of the
// configuration. The record says how the service was started, and the read-back is the monitor that verifies a plugin's
// action (README.md).

import { OCF } from "../../model/cib/ocf-codes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { commandLine } from "../../model/command-line.ts";
import type { AgentOutcome } from "../calls.ts";
import { isNative, isPermanentError } from "../executor/ocf.ts";
import { sameParameters } from "../operation.ts";
import type { Revisions, Steps } from "./invocation.ts";
import type { Job, PendingReadBack } from "./job.ts";
import { asRetried } from "./obstacles.ts";
import { hasSucceeded, readingOf, withOutcome } from "./readings.ts";
import { configuredAs, identityOf, type StartRecord } from "./records.ts";
import { type Acted, act, confirmStop, invokeConfigured, observe } from "./secrets.ts";

/**
 * Performs a stop, a demotion or the source's half of a migration. For a plugin's stop or demotion, notes that the
 * executor's next monitor is the read-back.
 */
export function* end(job: Job, basis: StartRecord): Steps<Acted> {
  const { call, id, node, mayRun } = job;
  const note = (witness?: Revisions): void => {
    const { verb } = call;
    const isReadBack = (verb === "stop" || verb === "demote") && isNative(identityOf(id, basis.type));
    if (isReadBack) node.readBacks.set(id, { verb, basis, witness });
  };

  const options = { onBegin: () => note() };
  const attempt: Acted = yield* mayRun ? act(job, basis, options) : invokeConfigured(job, basis, options);
  if (attempt.obstacle === undefined) {
    note(attempt.witness);
    return attempt;
  }

  node.readBacks.delete(id);
  return mayRun ? { ...attempt, ...asRetried(attempt) } : attempt;
}

export function* stop(job: Job): Steps {
  const basis = job.record ?? configuredAs(job.call);
  const attempt = yield* end(job, basis);
  const { outcome, proof, witness } = attempt;

  // An agent that cannot work here has started nothing here.
  const isRefused = attempt.obstacle !== undefined || isPermanentError(outcome);
  if (isRefused && !job.mayRun) return withOutcome(attempt, nothingToStop(job, outcome.reason));

  // The stop after a failed start uses that start's parameters. If they have been corrected since, name the way out.
  const isCorrected = basis.isUnproven === true && !sameParameters(basis.parameters, job.call.parameters);
  if (isCorrected && !hasSucceeded(attempt)) {
    const advice = `This used the parameters of its failed start. If nothing runs: ${commandLine("resource", "release", baseId(job.id))}`;
    return withOutcome(attempt, { ...outcome, reason: `${outcome.reason ?? ""} (${advice})`.trim() });
  }

  // The rest is for a script's successful stop, since the executor reads a plugin's stop back. A script verifies its
  // own stop, but only if it can log in.
  if (outcome.outcome !== "exit" || outcome.code !== OCF.ok) return attempt;
  // A secret has changed, so a monitor must confirm the stop: by reading "stopped", or at least no active service.
  if (proof !== undefined) {
    const check = yield* confirmStop(job, basis, witness);
    const reading = readingOf(check.outcome);
    if (proof === "stopped" ? reading !== "stopped" : reading === "active") {
      const reason = `Its monitor does not confirm the stop. Check its secrets. ${check.outcome.reason ?? ""}`.trim();
      return withOutcome(attempt, { outcome: "error", code: "generic", reason });
    }
  }

  job.forget();
  return attempt;
}

/** The answer to the stop of a resource that has no record, and whose agent cannot run. */
export function nothingToStop(job: Job, why = ""): AgentOutcome {
  job.forget();
  const reason = `It was never started here, so nothing had to be stopped. ${why}`;
  return { outcome: "state", state: "stopped", reason };
}

/** Monitors a service after a plugin's stop or demotion. "Stopped" ends the record. */
export function* readBack(job: Job, { verb, basis, witness }: PendingReadBack): Steps {
  const attempt = yield* verb === "stop" ? confirmStop(job, basis, witness) : observe(job, basis);
  if (attempt.obstacle !== undefined) return asRetried(attempt);

  const { outcome } = attempt;
  const isDemoted = verb === "demote" && outcome.outcome === "state" && outcome.state === "running";
  if (readingOf(outcome) === "stopped") job.forget();
  else if (isDemoted) job.node.readBacks.delete(job.id);
  return attempt;
}
