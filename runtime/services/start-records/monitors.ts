// Monitors and probes: they compare the start record with the service and the configuration, and update or end it. The
// record is how the service was started, and a call's `basis` is the record or the configuration that it uses.
// README.md has the terms, and the rules under "When a record ends".

import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { withFailedReload } from "../../model/history/failed-reload.ts";
import { isPasswordName } from "../../model/secrets.ts";
import { DELETED_PROBE, FENCED_PROBE } from "../calls.ts";
import { exitStatusOf, isPermanentError } from "../executor/ocf.ts";
import { isUnknownAnswer } from "../executor/unknown-states.ts";
import { sameParameters } from "../operation.ts";
import type { Attempt, Steps } from "./invocation.ts";
import type { Invoked, Job } from "./job.ts";
import { asUnmonitored, withLastState } from "./obstacles.ts";
import { readingOf, withExitReport, withoutRefusal } from "./readings.ts";
import { cloneMetaOf, configuredAs, isSame, type StartRecord } from "./records.ts";
import { invokeConfigured, observe } from "./secrets.ts";
import { readBack } from "./stops.ts";
import { asDiedInCrash, asInterrupted } from "./unfinished.ts";

/** Performs a monitor. The report of a running service includes its last reload, if that has failed. */
export function* monitor(job: Job): Steps {
  const attempt = withExitReport(yield* readState(job));
  const failedReload = job.record?.failedReload;
  const isSeen = readingOf(attempt.outcome) === "active" && attempt.obstacle === undefined;
  if (!isSeen || failedReload === undefined) return attempt;
  return { ...attempt, report: withFailedReload(attempt.report, failedReload.reason) };
}

/** Reads the service's state. Here, "probe" is any monitor without an interval, including a precheck or a read-back. */
function* readState(job: Job): Steps {
  const { call } = job;
  const isProbe = call.intervalMs === 0;
  const pending = isProbe ? job.node.readBacks.get(job.id) : undefined;
  const basis = job.asStarted();

  // An operation that the previous process has left unfinished is a failure, unless a fence has ended it since.
  const isReported = isProbe && !call.isPartOfStart && !job.isUnrecorded;
  const interrupted = isReported ? job.node.records.takeInterrupted(job.id) : undefined;
  if (interrupted !== undefined && basis !== undefined && !(FENCED_PROBE in call.meta)) {
    const isCurrent = !(DELETED_PROBE in call.meta) && isSame(basis, configuredAs(call));
    return isCurrent ? asInterrupted(interrupted) : withStartParameters(asInterrupted(interrupted), basis);
  }

  let attempt: Attempt;
  if (pending !== undefined) attempt = yield* readBack(job, pending);
  else if (basis !== undefined) attempt = yield* monitorRecorded(job, basis);
  else if (DELETED_PROBE in call.meta) return { outcome: { outcome: "state", state: "stopped" } };
  else attempt = yield* monitorConfigured(job);

  if (!isProbe) return attempt;
  if (job.mayRun) return call.isPartOfStart ? attempt : withoutRefusal(attempt);

  // Nothing was started here. In OCF, `arguments` from a probe means "not running", and bans the resource from the
  // node.
  const { outcome } = attempt;
  const isRefused = outcome.outcome === "error" && isPermanentError(outcome) && outcome.code !== "not-installed";
  return isRefused ? { ...attempt, outcome: { ...outcome, code: "arguments" } } : attempt;
}

/**
 * Monitors a resource without a record, using the configuration. If a probe finds the service, it gets a record, as if
 * it had been started here.
 */
function* monitorConfigured(job: Job): Steps {
  const { call } = job;
  const configured = configuredAs(call);
  const attempt = yield* invokeConfigured(job, configured);
  if (call.intervalMs > 0) return attempt;

  const { outcome, terms, secrets } = attempt;
  const reading = readingOf(outcome);
  if (reading === "stopped" && !call.isPartOfStart) job.forget();
  // A plugin's "failed" means that there is a service. A script's failure may be only that of the script.
  else if (reading === "active" || (reading === "failed" && outcome.outcome === "state"))
    job.update({ ...configured, ...terms, secrets, by: "found" });
  return attempt;
}

/**
 * Monitors a resource with its record. If the configuration differs, what follows depends on the reading:
 * - Active: the service runs as it was started. A probe reports it as outdated, so that the change is applied.
 * - Stopped, in a probe: the record ends, and the probe is repeated with the configuration.
 * - Stopped in a recurring monitor, or failed under the same agent: the configuration is tried too, and replaces the
 *   record if it finds the service.
 */
function* monitorRecorded(job: Job, basis: StartRecord): Steps {
  const { call } = job;
  const isProbe = call.intervalMs === 0;
  const configured = configuredAs(call);
  const isSameAgent = basis.type === configured.type;
  const mayDiffer =
    !(DELETED_PROBE in call.meta) && !isSame(basis, configured) && !hasFailedToReload(basis, configured);

  const compared = mayDiffer && isSameAgent ? { configured: call.parameters } : {};
  const attempt = yield* observe(job, basis, compared);

  // The agent could not be called, or cannot tell, so the record supplies the state.
  if (attempt.obstacle !== undefined || isUnknownAnswer(attempt.outcome)) {
    const assume = isUnknownAnswer(attempt.outcome) ? withLastState : asUnmonitored;
    const assumed = call.isPartOfStart ? attempt : assume(attempt, call, basis);
    return isProbe && !isSame(basis, configured) ? withStartParameters(assumed, basis) : assumed;
  }

  const reading = readingOf(attempt.outcome);
  const differs = mayDiffer && attempt.changed?.length !== 0;
  if (reading === "active") completeRecord(job, attempt);
  pinCode(job, attempt);

  const died = reading === "stopped" ? asDiedInCrash(call) : undefined;
  if (died !== undefined) return differs || DELETED_PROBE in call.meta ? withStartParameters(died, basis) : died;

  // A probe that reads "stopped" ends the record. The read-back of a start does not, because the service may not be
  // visible yet. Nor does a recurring monitor: a service that has died keeps its record for the stop that recovers it.
  if (reading === "stopped" && isProbe && (differs || !call.isPartOfStart)) job.forget();
  if (DELETED_PROBE in call.meta) return withStartParameters(attempt, basis);
  if (!differs || reading === "unknown") return attempt;

  // From here on, the configuration differs from the record.
  if (reading === "active") return isProbe ? asOutdated(attempt, basis) : attempt;
  if (reading === "stopped" && isProbe) return yield* monitorConfigured(job);
  if (reading === "failed" && !isSameAgent) return attempt;

  // The service may have been restarted by hand with the new parameters. A stop with the earlier ones would then
  // succeed without stopping anything.
  const second = yield* invokeConfigured(job, configured);
  if (isProbe && readingOf(second.outcome) === "stopped" && isCorrection(basis, configured, attempt)) {
    job.forget();
    return second;
  }
  if (readingOf(second.outcome) !== "active") return attempt;

  job.update({ ...configured, ...second.terms, secrets: second.secrets, by: "found" });
  return isProbe ? { ...second, outcome: { ...second.outcome, outdated: { parameters: basis.parameters } } } : second;
}

/**
 * Whether the corrected parameters would see whatever a failed start has left: the agent rejects the former ones as
 * invalid, or only a password differs. Another port or path could hide a service.
 */
function isCorrection(started: StartRecord, configured: StartRecord, { outcome }: Attempt): boolean {
  const { rc } = exitStatusOf(outcome, false);
  const names = Object.keys({ ...started.parameters, ...configured.parameters });
  const changed = names.filter((name) => started.parameters[name] !== configured.parameters[name]);
  const isRejected = rc === OCF.invalidParameter || rc === OCF.notConfigured;
  return started.isUnproven === true && (isRejected || changed.every(isPasswordName));
}

/**
 * Adds missing defaults to the record, and updates its clone. A record of an earlier release has neither, an update of
 * the plugin can add parameters with defaults, and a running resource can be cloned or uncloned.
 */
function completeRecord(job: Job, { terms }: Invoked): void {
  const { call, record } = job;
  if (record === undefined) return;

  const { cloneMeta: recorded, ...rest } = record;

  // Only a recurring monitor is sure to come from a configured resource, so only it shows that a clone is gone.
  const cloneMeta = cloneMetaOf(call) ?? (call.intervalMs === 0 ? recorded : undefined);
  const hasDefaults = Object.keys(terms?.defaults ?? {}).every((name) => Object.hasOwn(record.defaults ?? {}, name));
  if (hasDefaults && (cloneMeta === undefined) === (recorded === undefined)) return;

  const defaults = hasDefaults ? record.defaults : { ...terms?.defaults, ...record.defaults };
  job.update({ ...rest, ...given({ defaults, cloneMeta }) });
}

/** Pins the version of the plugin that has just served the monitor, if the record has another. */
function pinCode(job: Job, { terms }: Invoked): void {
  const { record } = job;
  if (record === undefined || terms?.code === undefined) return;
  if (JSON.stringify(terms.code) !== JSON.stringify(record.code)) job.update({ ...record, code: terms.code });
}

/**
 * True if a reload to this configuration has failed. The difference is then ignored: it is reported already, and a
 * restart would fail as the reload did.
 */
function hasFailedToReload({ type, failedReload }: StartRecord, configured: StartRecord): boolean {
  return (
    failedReload !== undefined &&
    type === configured.type &&
    sameParameters(failedReload.parameters, configured.parameters)
  );
}

/** Adds the agent and parameters of the start to a probe's outcome, so that the history gets those. */
function withStartParameters(attempt: Attempt, { parameters }: StartRecord): Attempt {
  const outdated = { parameters, ...given({ resource: attempt.outcome.servedBy }) };
  return { ...attempt, outcome: { ...attempt.outcome, outdated } };
}

/**
 * The outcome of a probe that has found the service running with an earlier configuration. A plugin's state reads
 * "failed", so that a start does not take the old service for its own result. `outdated` has the real state.
 */
function asOutdated(attempt: Attempt, basis: StartRecord): Attempt {
  const { outcome, changed = ["its parameters"] } = attempt;
  const { servedBy } = outcome;
  if (outcome.outcome !== "state") return withStartParameters(attempt, basis);

  const change =
    servedBy === undefined ? `${changed.join(", ")} changed since` : `its agent is no longer ${servedBy.type}`;
  const reason = `It runs with its old configuration, and ${change}: it has to be restarted.`;
  const state = outcome.state === "promoted" ? "promoted" : "running";
  const outdated = { parameters: basis.parameters, state, ...given({ resource: servedBy }) } as const;
  return { ...attempt, outcome: { ...outcome, state: "failed", reason, outdated } };
}
