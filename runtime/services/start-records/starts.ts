// Starts and reloads: the calls that use the configuration, and write it to the start record. README.md has the terms,
// such as pin and obstacle.

import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { appliesAtStart, changedNodeParameters } from "../../model/files/parameters.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import { type AgentCall, type AgentOutcome, REQUESTED_RELOAD } from "../calls.ts";
import { exitStatusOf, isNative } from "../executor/ocf.ts";
import type { Attempt, Revisions, Steps } from "./invocation.ts";
import type { Job } from "./job.ts";
import { asRetried } from "./obstacles.ts";
import { hasSucceeded, readingOf, withOutcome } from "./readings.ts";
import { configuredAs, isSame, type StartRecord } from "./records.ts";
import { invokeConfigured, observe } from "./secrets.ts";
import { changingVerb } from "./unfinished.ts";

/** True for the verbs that start a service on this node. */
export function isStarting(verb: AgentCall["verb"]): boolean {
  return verb === "start" || verb === "migrateFrom";
}

export function* start(job: Job): Steps {
  const { call, id, node } = job;
  const configured = configuredAs(call);

  // A service with another record must be seen stopped first. The new record would replace the only knowledge of how to
  // stop it.
  const earlier = job.asStarted();
  if (earlier !== undefined && !isSame(earlier, configured)) {
    const { outcome, changed } = yield* observe(job, earlier, { configured: call.parameters });
    if (readingOf(outcome) === "stopped") job.forget();
    // An empty `changed` means that the parameters differ in nothing that a restart would apply.
    else if (earlier.type !== configured.type || changed?.length !== 0) {
      const reason = `${id} is not started: it may still run here with an earlier configuration, and has to be stopped first.`;
      return { outcome: { outcome: "error", code: "generic", reason } };
    }
  }

  const mayHaveRun = job.mayRun;
  const unfinished = changingVerb(call);
  const attempt = yield* invokeConfigured(job, withRecordedDefaults(job, configured), {
    onBegin: (terms, secrets) => {
      node.readBacks.delete(id);
      node.records.begin(id, { ...configured, ...terms, ...keptPins(job, secrets), ...given({ unfinished }) });
    },
  });

  if (mayHaveRun || hasSucceeded(attempt)) return attempt;

  const isError = attempt.outcome.outcome === "exit" || attempt.outcome.outcome === "error";
  // A failed start without a side effect has started nothing.
  if (attempt.isHarmless === true || attempt.obstacle !== undefined) job.forget();
  else if (isError && job.record !== undefined) job.update({ ...job.record, isUnproven: true });
  return attempt;
}

export function* reload(job: Job): Steps {
  const { call } = job;
  const configured = configuredAs(call);
  const { terms, secrets, ...invoked } = yield* invokeConfigured(job, withRecordedDefaults(job, configured));
  const attempt = withoutUnappliedChange(invoked, call, job.asStarted());

  // A reload that could not call the agent is retried, unless the new parameters are invalid.
  const { outcome } = attempt;
  const isInvalid = outcome.outcome === "error" && outcome.code === "not-configured";
  if (attempt.obstacle !== undefined && !isInvalid) return asRetried(attempt);

  const state = given({ state: job.record?.state });
  if (hasSucceeded(attempt)) job.update({ ...configured, ...terms, ...state, ...keptPins(job, secrets) });
  else if (!isUnsupportedRequest(call, outcome)) recordFailedReload(job, outcome.reason ?? "");
  return attempt;
}

/** True if an operator has requested a reload that the agent or unit does not have, so that nothing was tried. */
export function isUnsupportedRequest({ meta }: AgentCall, outcome: AgentOutcome): boolean {
  return REQUESTED_RELOAD in meta && exitStatusOf(outcome, false).rc === OCF.unimplemented;
}

/**
 * Notes a failed reload in the record. The service may run on with its previous parameters, and is monitored with those
 * until a reload or start replaces the record. A script's reload is noted only if an operator has requested it.
 */
export function recordFailedReload(job: Job, reason: string): void {
  const { call, record = configuredAs(call) } = job;
  if (isNative(call.resource) || REQUESTED_RELOAD in call.meta)
    job.update({ ...record, failedReload: { parameters: call.parameters, reason } });
}

/**
 * Adds the recorded defaults to the configuration. A service that may run keeps them, whatever a later version of its
 * agent has.
 */
function withRecordedDefaults({ record }: Job, configured: StartRecord): StartRecord {
  return record?.type === configured.type ? { ...configured, ...given({ defaults: record.defaults }) } : configured;
}

/**
 * The pins for a new record. A secret that is pinned already keeps its pin, which only a monitor moves. A new secret
 * gets its current revision.
 */
function keptPins({ record }: Job, current: Revisions): Pick<StartRecord, "secrets" | "isRotated"> {
  const pins = Object.entries(current).map(([key, revision]) => [key, record?.secrets?.[key] ?? revision] as const);
  return { secrets: Object.fromEntries(pins), ...given({ isRotated: record?.isRotated }) };
}

/**
 * Turns a successful reload into a refusal if a changed parameter needs a restart, which then follows. The plan can
 * miss that: it relies on the history, which may date from a version of the plugin that lacked the parameter or could
 * reload it.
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
  const listed = attempt.outcome.notes?.restart ?? [];
  const ofNode = changedNodeParameters(running, wanted).filter((name) => appliesAtStart(name, listed.join(" ")));
  const names = [...new Set([...listed.filter((name) => wanted[name] !== running[name]), ...ofNode])];
  if (names.length === 0) return attempt;
  const reason = `A change of ${names.join(", ")} needs a restart.`;
  return withOutcome(attempt, { outcome: "error", code: "unimplemented", reason });
}
