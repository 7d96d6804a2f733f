// The dispatcher of agent calls, for plugins and scripts alike: chooses the agent and parameters of each call, and
// maintains the start records.
//
// Only a start or reload uses the configuration. Whatever has a record is monitored and stopped as it was started, and
// stays recorded until it was seen stopped or is released. docs/internals/start-records.md has the reasons.

import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { withFailedReload } from "../../model/history/failed-reload.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import { UNSTARTABLE } from "../../model/records/resource-report.ts";
import { type AgentCall, type AgentOutcome, DELETED_PROBE } from "../calls.ts";
import { isNative, isPermanentError } from "../executor/ocf.ts";
import { parametersAsStarted } from "../executor/outdated.ts";
import { sameParameters } from "../operation.ts";
import type { Attempt, Invocation, Steps } from "./invocation.ts";
import { asRetried, asUnmonitored, stateAfter } from "./obstacles.ts";
import { hasFound, readingOf, withOutcome, withoutBlindStop, withoutRefusal } from "./readings.ts";
import { cloneMetaOf, identityOf, metaFor, recordedType, type StartRecord, type StartRecords } from "./records.ts";

/** One call of the executor. */
export interface Dispatch {
  readonly steps: Steps;
  /** The outcome if the call times out or is aborted. `steps` must not be resumed then. */
  interrupted(outcome: AgentOutcome & { readonly reason: string }): AgentOutcome;
}

interface Job {
  readonly call: AgentCall;
  /** An agent that was never invoked has neither failed nor changed anything. */
  isInvoked: boolean;
}

/** The part of a record that comes from the agent. */
type Terms = Pick<StartRecord, "permissions" | "defaults">;

interface Invoked extends Attempt {
  /** Undefined if the agent did not run. */
  readonly terms?: Terms;
}

interface InvokeOptions extends Pick<Invocation, "configured"> {
  readonly isLenient?: boolean;
  readonly verb?: "monitor";
  readonly onBegin?: (terms: Terms) => void;
}

/**
 * A plugin's stop or demotion that the executor has yet to read back. That monitor checks the result, not the fit with
 * the configuration.
 */
interface Ending {
  readonly verb: "stop" | "demote";
  readonly as: StartRecord;
  readonly hasSucceeded: boolean;
}

/** Verbs that activate a resource. */
export function isStarting(verb: AgentCall["verb"]): boolean {
  return verb === "start" || verb === "migrateFrom";
}

export class Dispatcher {
  readonly #records: StartRecords;
  readonly #operationParameters: (resource: string) => ReadonlySet<string> | undefined;
  readonly #endings = new Map<string, Ending>();
  /** The resources whose monitor has found them without their secret. */
  readonly #visibleWithoutSecret = new Set<string>();

  /**
   * `operationParameters`: the names of the parameters that the configuration sets for single operations of a resource.
   */
  constructor(records: StartRecords, operationParameters: (resource: string) => ReadonlySet<string> | undefined) {
    this.#records = records;
    this.#operationParameters = operationParameters;
  }

  dispatch(call: AgentCall): Dispatch {
    const job: Job = { call, isInvoked: false };
    return { steps: this.#perform(job), interrupted: (outcome) => this.#interrupted(job, outcome) };
  }

  #interrupted({ call, isInvoked }: Job, outcome: AgentOutcome & { readonly reason: string }): AgentOutcome {
    if (isInvoked) this.#recordState(call, outcome);
    if (isNative(call.resource) && call.verb === "reload" && outcome.outcome === "timeout")
      this.#recordFailedReload(call, outcome.reason);
    const isUntriedStop = call.verb === "stop" && !isInvoked && !this.#records.mayRun(call.resource.id);
    return isUntriedStop ? this.#nothingToStop(call, outcome.reason) : outcome;
  }

  *#perform(job: Job): Steps {
    const attempt = yield* this.#performVerb(job);
    if (attempt.obstacle === undefined || attempt.obstacle === "dead-service")
      this.#recordState(job.call, attempt.outcome);
    return attempt;
  }

  #recordState(call: AgentCall, outcome: AgentOutcome): void {
    const record = this.#records.of(call.resource.id);
    if (record === undefined) return;

    const { state: before, ...rest } = record;
    const state = stateAfter(call, outcome, record);
    if (state !== before) this.#records.update(call.resource.id, { ...rest, ...given({ state }) });
  }

  *#performVerb(job: Job): Steps {
    const { call } = job;
    if (isStarting(call.verb)) return yield* this.#start(job);

    switch (call.verb) {
      case "monitor":
        return this.#withProblems(call, yield* this.#monitor(job));
      case "stop":
        return yield* this.#stop(job);
      case "reload":
        return yield* this.#reload(job);
      case "demote":
      case "migrateTo":
        return yield* this.#end(job, this.#records.of(call.resource.id) ?? configuredAs(call));
      case "release":
        this.#forget(call);
        return { outcome: { outcome: "done" } };
      default: {
        const as = this.#asStarted(call);
        return yield* this.#invoke(job, as ?? configuredAs(call), { isLenient: as !== undefined });
      }
    }
  }

  *#invoke(job: Job, as: StartRecord, options: InvokeOptions = {}): Steps<Invoked> {
    const { call } = job;
    const { verb = call.verb, isLenient = false, configured, onBegin } = options;
    const servedBy = as.type === recordedType(call.resource) ? undefined : identityOf(call.resource.id, as.type);

    let terms: Terms | undefined;
    const attempt = yield {
      call: { ...call, verb, resource: servedBy ?? call.resource, parameters: as.parameters, meta: metaFor(call, as) },
      permissions: as.permissions,
      isLenient,
      ...given({ configured, defaults: as.defaults }),
      begin(permissions, defaults) {
        const current = { permissions, ...given({ defaults }) };
        onBegin?.(current);
        terms = current;
        job.isInvoked = true;
      },
    };

    if (verb === "monitor" && attempt.isSecretOmitted && hasFound(attempt.outcome))
      this.#visibleWithoutSecret.add(call.resource.id);

    const outcome = servedBy === undefined ? attempt.outcome : { ...attempt.outcome, servedBy };
    return { ...attempt, outcome, ...given({ terms }) };
  }

  /** The record, with the parameters that belong to this operation alone. */
  #asStarted({ resource: { id }, parameters }: AgentCall): StartRecord | undefined {
    const record = this.#records.of(id);
    if (record === undefined || sameParameters(record.parameters, parameters)) return record;
    return { ...record, parameters: parametersAsStarted(parameters, record.parameters, this.#operationParameters(id)) };
  }

  /** A service that may run keeps its defaults, whatever a later version of its agent has. */
  #withRecordedDefaults({ resource: { id } }: AgentCall, configured: StartRecord): StartRecord {
    const record = this.#records.of(id);
    return record?.type === configured.type ? { ...configured, ...given({ defaults: record.defaults }) } : configured;
  }

  /**
   * The record of an earlier release lacks the defaults and the clone. An update can add parameters with defaults, and
   * a running resource can be cloned or uncloned.
   */
  #completeRecord(call: AgentCall, { terms }: Invoked): void {
    const record = this.#records.of(call.resource.id);
    if (record === undefined) return;

    const { cloneMeta: recorded, ...rest } = record;
    // Only a recurring monitor is sure to come from a configured resource.
    const cloneMeta = cloneMetaOf(call) ?? (call.intervalMs === 0 ? recorded : undefined);
    const hasDefaults = Object.keys(terms?.defaults ?? {}).every((name) => Object.hasOwn(record.defaults ?? {}, name));
    if (hasDefaults && (cloneMeta === undefined) === (recorded === undefined)) return;

    const defaults = hasDefaults ? record.defaults : { ...terms?.defaults, ...record.defaults };
    this.#records.update(call.resource.id, { ...rest, ...given({ defaults, cloneMeta }) });
  }

  #forget({ resource: { id } }: AgentCall): void {
    this.#endings.delete(id);
    this.#visibleWithoutSecret.delete(id);
    if (this.#records.mayRun(id)) this.#records.forget(id);
  }

  /**
   * An agent that cannot log in may find nothing to stop, and nothing afterwards. So it must have found the service
   * before.
   */
  #confirmsStop(id: string, { outcome, isSecretOmitted }: Attempt): boolean {
    return readingOf(outcome) === "stopped" && (!isSecretOmitted || this.#visibleWithoutSecret.has(id));
  }

  // --- start and reload ---

  *#start(job: Job): Steps {
    const { call } = job;
    const { id } = call.resource;
    const configured = configuredAs(call);

    // The new record would replace the only knowledge of how to stop the earlier service.
    const earlier = this.#asStarted(call);
    if (earlier !== undefined && !isSame(earlier, configured)) {
      const options = { verb: "monitor", isLenient: true, configured: call.parameters } as const;
      const { outcome, changed } = withoutBlindStop(yield* this.#invoke(job, earlier, options));
      if (readingOf(outcome) === "stopped") this.#forget(call);
      else if (earlier.type !== configured.type || changed?.length !== 0) {
        const reason = `${id} is not started: it may still run here with an earlier configuration, and has to be stopped first.`;
        return { outcome: { outcome: "error", code: "generic", reason } };
      }
    }

    const mayHaveRun = this.#records.mayRun(id);
    const attempt = yield* this.#invoke(job, this.#withRecordedDefaults(call, configured), {
      onBegin: (terms) => {
        this.#endings.delete(id);
        this.#records.begin(id, { ...configured, ...terms });
      },
    });

    // A failed start without a side effect has started nothing.
    const isHarmless = attempt.isHarmless === true || attempt.obstacle !== undefined;
    if (!mayHaveRun && !hasSucceeded(attempt) && isHarmless) this.#forget(call);
    return attempt;
  }

  *#reload(job: Job): Steps {
    const { call } = job;
    const configured = configuredAs(call);
    const { terms, ...invoked } = yield* this.#invoke(job, this.#withRecordedDefaults(call, configured));
    const attempt = withoutUnappliedChange(invoked, call, this.#asStarted(call));

    const { outcome } = attempt;
    if (attempt.obstacle !== undefined) return asRetried(attempt);

    const state = given({ state: this.#records.of(call.resource.id)?.state });
    if (hasSucceeded(attempt)) this.#records.update(call.resource.id, { ...configured, ...terms, ...state });
    else if (isNative(call.resource)) this.#recordFailedReload(call, outcome.reason ?? "");
    return attempt;
  }

  /**
   * The service may run on with its previous parameters. It is monitored with those, until a reload or start replaces
   * the record.
   */
  #recordFailedReload(call: AgentCall, reason: string): void {
    const { id } = call.resource;
    const record = this.#records.of(id) ?? configuredAs(call);
    this.#records.update(id, { ...record, failedReload: { parameters: call.parameters, reason } });
  }

  // --- stop ---

  /** A stop, demotion or migration. It must be tried whatever has become of the configuration. */
  *#end(job: Job, as: StartRecord): Steps {
    const { verb, resource } = job.call;
    const note = (isDone: boolean): void => {
      const isReadBack = (verb === "stop" || verb === "demote") && isNative(identityOf(resource.id, as.type));
      if (isReadBack) this.#endings.set(resource.id, { verb, as, hasSucceeded: isDone });
    };

    const mayRun = this.#records.mayRun(resource.id);
    const attempt = yield* this.#invoke(job, as, { isLenient: mayRun, onBegin: () => note(false) });
    if (hasSucceeded(attempt)) note(true);

    return mayRun && attempt.obstacle !== undefined ? asRetried(attempt) : attempt;
  }

  *#stop(job: Job): Steps {
    const { call } = job;
    const { id } = call.resource;
    const recorded = this.#records.of(id);
    const as = recorded ?? configuredAs(call);
    const attempt = yield* this.#end(job, as);
    const { outcome, missingSecret } = attempt;

    // An agent that cannot work here has started nothing here.
    const isRefused = attempt.obstacle !== undefined || isPermanentError(outcome);
    if (isRefused && !this.#records.mayRun(id)) return withOutcome(attempt, this.#nothingToStop(call, outcome.reason));

    // The executor reads a plugin's stop back. A script verifies its own, but only with its secrets.
    if (outcome.outcome !== "exit" || outcome.code !== OCF.ok) return attempt;
    if (missingSecret !== undefined) {
      const check = yield* this.#invoke(job, as, { verb: "monitor", isLenient: true });
      if (!this.#confirmsStop(id, check)) {
        const reason = `Its monitor does not confirm the stop: ${missingSecret}`;
        return withOutcome(attempt, { outcome: "error", code: "generic", reason });
      }
    }

    this.#forget(call);
    return attempt;
  }

  #nothingToStop(call: AgentCall, why = ""): AgentOutcome {
    this.#forget(call);
    const reason = `It was never started here, so nothing had to be stopped. ${why}`;
    return { outcome: "state", state: "stopped", reason };
  }

  // --- monitor ---

  *#monitor(job: Job): Steps {
    const { call } = job;
    const { id } = call.resource;
    const isProbe = call.intervalMs === 0;
    const ending = isProbe ? this.#endings.get(id) : undefined;
    const as = this.#asStarted(call);

    let attempt: Attempt;
    if (ending !== undefined) attempt = yield* this.#readBack(job, ending);
    else if (as !== undefined) attempt = yield* this.#monitorRecorded(job, as);
    else if (DELETED_PROBE in call.meta) return { outcome: { outcome: "state", state: "stopped" } };
    else attempt = yield* this.#monitorConfigured(job);

    if (!isProbe) return attempt;
    if (this.#records.mayRun(id)) return call.isPartOfStart ? attempt : withoutRefusal(attempt);

    // Nothing was started here. In OCF, `arguments` from a probe means "not running", and bans the resource from the
    // node.
    const { outcome } = attempt;
    const isRefused = outcome.outcome === "error" && isPermanentError(outcome) && outcome.code !== "not-installed";
    return isRefused ? { ...attempt, outcome: { ...outcome, code: "arguments" } } : attempt;
  }

  *#readBack(job: Job, ending: Ending): Steps {
    const { call } = job;
    const attempt = yield* this.#invoke(job, ending.as, { isLenient: true });
    if (attempt.obstacle !== undefined) return asRetried(attempt);

    const { outcome, missingSecret } = attempt;
    const isStopped = readingOf(outcome) === "stopped";

    const isConfirmed = ending.verb === "stop" && ending.hasSucceeded && this.#confirmsStop(call.resource.id, attempt);
    if (isConfirmed || (isStopped && missingSecret === undefined)) {
      this.#forget(call);
      return attempt;
    }
    if (ending.verb === "stop") return withoutBlindStop(attempt);

    if (isStopped || (outcome.outcome === "state" && outcome.state === "running"))
      this.#endings.delete(call.resource.id);
    return attempt;
  }

  /** A resource that is found running gets a record, as if it had been started here. */
  *#monitorConfigured(job: Job): Steps {
    const { call } = job;
    const configured = configuredAs(call);
    const attempt = yield* this.#invoke(job, configured);
    if (call.intervalMs > 0) return attempt;

    const { outcome, terms } = attempt;
    const reading = readingOf(outcome);
    if (reading === "stopped" && !call.isPartOfStart) this.#forget(call);
    // A script's failure may be that of the script, but a plugin's is that of a service.
    else if (reading === "active" || (reading === "failed" && outcome.outcome === "state"))
      this.#records.update(call.resource.id, { ...configured, ...terms, by: "found" });
    return attempt;
  }

  *#monitorRecorded(job: Job, as: StartRecord): Steps {
    const { call } = job;
    const isProbe = call.intervalMs === 0;
    const configured = configuredAs(call);
    const isSameAgent = as.type === configured.type;
    const mayDiffer = !(DELETED_PROBE in call.meta) && !isSame(as, configured) && !hasFailedToReload(as, configured);

    const compared = mayDiffer && isSameAgent ? { configured: call.parameters } : {};
    const answer = yield* this.#invoke(job, as, { isLenient: true, ...compared });
    if (answer.obstacle !== undefined) {
      const assumed = call.isPartOfStart ? answer : asUnmonitored(answer, call, as);
      return isProbe && !isSame(as, configured) ? withStartParameters(assumed, as) : assumed;
    }

    const attempt = withoutBlindStop(answer);
    const reading = readingOf(attempt.outcome);
    const differs = mayDiffer && attempt.changed?.length !== 0;
    if (reading === "active") this.#completeRecord(call, answer);

    // A service that is starting may not be visible yet. One that has died keeps its record for the stop that recovers
    // it.
    if (reading === "stopped" && isProbe && (differs || !call.isPartOfStart)) this.#forget(call);
    if (DELETED_PROBE in call.meta) return withStartParameters(attempt, as);
    if (!differs || reading === "unknown" || attempt !== answer) return attempt;

    if (reading === "active") return isProbe ? asOutdated(attempt, as) : attempt;
    if (reading === "stopped" && isProbe) return yield* this.#monitorConfigured(job);
    if (reading === "failed" && !isSameAgent) return attempt;

    // It may have been restarted by hand with the new parameters. A stop with the earlier ones would then succeed
    // without stopping anything.
    const second = yield* this.#invoke(job, configured);
    if (readingOf(second.outcome) !== "active") return attempt;

    this.#records.update(call.resource.id, { ...configured, ...second.terms, by: "found" });
    return isProbe ? { ...second, outcome: { ...second.outcome, outdated: { parameters: as.parameters } } } : second;
  }

  /** Adds to a monitor's result what the operator has to repair. */
  #withProblems({ resource: { id } }: AgentCall, attempt: Attempt): Attempt {
    const { outcome, missingSecret } = attempt;
    if (readingOf(outcome) !== "active" || attempt.obstacle !== undefined) return attempt;

    const failedReload = this.#records.of(id)?.failedReload;
    const report = failedReload === undefined ? attempt.report : withFailedReload(attempt.report, failedReload.reason);
    if (missingSecret === undefined) return report === undefined ? attempt : { ...attempt, report };

    const degraded = `${UNSTARTABLE} ${missingSecret} ${report?.degraded ?? ""}`.trim();
    return { ...attempt, report: { ...report, degraded } };
  }
}

function configuredAs(call: AgentCall): StartRecord {
  const { resource, parameters } = call;
  const clone = given({ cloneMeta: cloneMetaOf(call) });
  return { type: recordedType(resource), parameters, permissions: {}, ...clone, by: "start" };
}

function isSame(one: StartRecord, other: StartRecord): boolean {
  return one.type === other.type && sameParameters(one.parameters, other.parameters);
}

/** That change is reported already, and a restart would fail as the reload did. */
function hasFailedToReload({ type, failedReload }: StartRecord, configured: StartRecord): boolean {
  return (
    failedReload !== undefined &&
    type === configured.type &&
    sameParameters(failedReload.parameters, configured.parameters)
  );
}

function hasSucceeded({ outcome }: Attempt): boolean {
  return outcome.outcome === "done" || (outcome.outcome === "exit" && outcome.code === OCF.ok);
}

/**
 * The plan follows the history, which may date from a version of the plugin that lacked a parameter or could reload it.
 * The refusal leads to a restart.
 */
function withoutUnappliedChange(
  attempt: Attempt,
  { parameters }: AgentCall,
  started: StartRecord | undefined,
): Attempt {
  if (started === undefined || attempt.outcome.outcome !== "done") return attempt;

  const { renames = new Map() } = attempt;
  const wanted = withCurrentNames(parameters, renames);
  const running = withCurrentNames(started.parameters, renames);
  const names = attempt.outcome.notes?.restart?.filter((name) => wanted[name] !== running[name]) ?? [];
  if (names.length === 0) return attempt;
  const reason = `A change of ${names.join(", ")} needs a restart.`;
  return withOutcome(attempt, { outcome: "error", code: "unimplemented", reason });
}

/** The probe of a record has no parameters of its own, so its history gets those of the start. */
function withStartParameters(attempt: Attempt, { parameters }: StartRecord): Attempt {
  const outdated = { parameters, ...given({ resource: attempt.outcome.servedBy }) };
  return { ...attempt, outcome: { ...attempt.outcome, outdated } };
}

/**
 * A probe has found the service as it was started. A plugin's state reads "failed", so that a start does not take it
 * for its own result.
 */
function asOutdated(attempt: Attempt, as: StartRecord): Attempt {
  const { outcome, changed = ["its parameters"] } = attempt;
  const { servedBy } = outcome;
  if (outcome.outcome !== "state") return withStartParameters(attempt, as);

  const change =
    servedBy === undefined ? `${changed.join(", ")} changed since` : `its agent is no longer ${servedBy.type}`;
  const reason = `It runs with its old configuration, and ${change}: it has to be restarted.`;
  const state = outcome.state === "promoted" ? "promoted" : "running";
  const outdated = { parameters: as.parameters, state, ...given({ resource: servedBy }) } as const;
  return { ...attempt, outcome: { ...outcome, state: "failed", reason, outdated } };
}
