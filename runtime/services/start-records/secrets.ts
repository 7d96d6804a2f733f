// Chooses the revisions of the secrets for each run of an agent. A revision identifies one value of a secret. The start
// record keeps, or "pins", the revisions with which the agent last saw its service running.
//
// After a secret has changed, the service may accept either the current value or the pinned one. An agent that cannot
// log in may fail, hang, or answer "stopped". So only "running" is believed at once, and any other answer is checked
// with the other revisions. README.md has the rules, under "Secrets".

import { given } from "../../kernel/objects.ts";
import { CAUSE_TEXTS } from "../../model/records/resource-report.ts";
import { exitStatusOf } from "../executor/ocf.ts";
import { sameParameters } from "../operation.ts";
import { type Attempt, OMITTED, type Revisions, type SecretReading, type Steps } from "./invocation.ts";
import type { Invoked, InvokeOptions, Job } from "./job.ts";
import { asUnstartable, hasSucceeded, readingOf, withOutcome } from "./readings.ts";
import type { StartRecord } from "./records.ts";

/** The share of the call's remaining time for a run of the agent that another run may have to follow. */
const TRIAL_SHARE = 0.5;
/** The share for a monitor within another operation, which needs most of the time itself. */
const CHECK_SHARE = 0.2;
/** The share for a last run, whose result must arrive before the deadline. */
const LAST_SHARE = 0.9;
/** If more secrets than this have changed, mixtures of current and pinned revisions are not tried. */
const MAX_MIXED_SECRETS = 3;

/** The combinations of revisions with which the agent may be able to log in. */
interface Candidates {
  readonly current: Revisions;
  /** The pinned revisions, then the mixtures. Empty unless a secret has changed. */
  readonly others: readonly Revisions[];
  /** Why a current value is missing. */
  readonly problem: string | undefined;
  /**
   * Why the agent may be unable to log in with any candidate: a value is missing or has changed, and no pinned value is
   * left.
   */
  readonly doubt: string | undefined;
}

/** The answers of the monitors that have tried the candidates, in order. */
interface Trials {
  readonly answers: readonly Invoked[];
  readonly last: Invoked;
  /** The last monitor has found the service running, or could not call the agent, so no other candidate matters. */
  readonly isFinal: boolean;
}

export interface Acted extends Invoked {
  /** The revisions with which a monitor has seen the service, just before the action. */
  readonly witness?: Revisions;
  /**
   * What a monitor has to read before a script's successful stop counts: "stopped", or anything but an active service.
   */
  readonly proof?: "stopped" | "inactive";
}

function candidatesOf(readings: readonly SecretReading[]): Candidates {
  const current = Object.fromEntries(readings.map(({ key, current, pinned }) => [key, current ?? pinned ?? OMITTED]));
  const changed = readings.flatMap(({ key, pinned }) =>
    pinned === undefined || pinned === current[key] ? [] : [[key, pinned] as const],
  );

  // Build every mixture of current and pinned revisions: one secret may have been rotated rightly, and another
  // mistyped.
  let all = [current];
  for (const pins of changed.length > MAX_MIXED_SECRETS ? [changed] : changed.map((pin) => [pin]))
    all = [...all, ...all.map((revisions) => ({ ...revisions, ...Object.fromEntries(pins) }))];

  const unpinned = readings.find(({ pinned, problem, isPinLost }) => pinned === undefined && (problem || isPinLost));
  const doubt = unpinned && (unpinned.problem ?? `${unpinned.key} has changed, and the former value is gone.`);
  return { current, others: all.slice(1).reverse(), problem: readings.find(({ problem }) => problem)?.problem, doubt };
}

function* candidatesFor(job: Job, basis: StartRecord): Steps<Candidates> {
  const readings = yield* job.readSecrets(basis, job.record?.secrets ?? {});

  // If the start has failed, the pinned value has never worked, so its loss raises no doubt. Otherwise a corrected
  // secret could not unblock the resource.
  return candidatesOf(job.record?.isUnproven ? readings.map(({ isPinLost: _, ...rest }) => rest) : readings);
}

/** Records the revisions with which a monitor has seen the service running. */
function pin(job: Job, secrets: Revisions): void {
  const { record } = job;
  const keys = Object.keys(secrets).filter((key) => record?.secrets?.[key] !== secrets[key]);
  if (record === undefined || (keys.length === 0 && !record.isUnproven)) return;

  const isRotated = keys.some((key) => record.secrets?.[key] !== undefined);
  const { isUnproven: _, ...proven } = record;
  job.update({ ...proven, secrets: { ...record.secrets, ...secrets }, ...(isRotated && { isRotated }) });
}

/** Monitors with one candidate after the other, until one sees the service running or the agent cannot be called. */
function* tryCandidates(job: Job, basis: StartRecord, candidates: Candidates, options: InvokeOptions): Steps<Trials> {
  const mayBeBlind = candidates.doubt !== undefined;
  const answers: Invoked[] = [];

  for (let secrets = candidates.current; ; ) {
    const next = candidates.others[answers.length];
    const timeShare = next !== undefined ? TRIAL_SHARE : mayBeBlind ? LAST_SHARE : undefined;
    const monitor = { verb: "monitor", isLenient: true, mayBeBlind, ...given({ timeShare }), ...options } as const;
    const last = yield* job.invoke(basis, secrets, monitor);
    answers.push(last);

    const isActive = readingOf(last.outcome) === "active";
    if (isActive) pin(job, secrets);

    const isFinal = isActive || last.obstacle !== undefined;
    if (isFinal || next === undefined) return { answers, last, isFinal };
    secrets = next;
  }
}

function isStopped({ outcome }: Attempt): boolean {
  return readingOf(outcome) === "stopped";
}

function asObstacle(attempt: Invoked, reason: string): Invoked {
  const { outcome } = withOutcome(attempt, { outcome: "error", code: "generic", reason });
  return { outcome, secrets: attempt.secrets, obstacle: attempt.hasDied ? "dead-service" : "agent" };
}

/**
 * Combines the answers of all candidates into one. "Stopped" counts only if all of them agree, and there is no doubt.
 */
function verdictOf({ answers, last, isFinal }: Trials, { current, problem, doubt }: Candidates): Invoked {
  if (isFinal) {
    const key = Object.keys(current).find((key) => current[key] !== last.secrets[key]);
    if (problem !== undefined || key === undefined) return asUnstartable(last, problem);
    return asUnstartable(last, `${CAUSE_TEXTS["wrong-secret"]} ${key}.`, "wrong-secret");
  }
  if (doubt !== undefined) return asObstacle(last, doubt);

  const [, pinned = last] = answers;
  const failure = answers.find((answer) => !isStopped(answer));
  if (failure === undefined || !isStopped(pinned)) return pinned;

  // The pinned revisions read "stopped", but another candidate does not. Report a plain failure, because the agent's
  // exit code for a wrong password could ban the resource from every node.
  const reason = `Its monitor fails after the change of a secret. ${failure.outcome.reason ?? ""}`.trim();
  return { ...failure, ...withOutcome(failure, { outcome: "state", state: "failed", reason }) };
}

/** Invokes the agent with the current secrets. If one of them is missing, the agent is not called. */
export function* invokeConfigured(job: Job, basis: StartRecord, options: InvokeOptions = {}): Steps<Invoked> {
  const { current, problem } = candidatesOf(yield* job.readSecrets(basis));
  if (problem === undefined) return yield* job.invoke(basis, current, options);

  const reason = `${job.id}: ${problem}`;
  return { outcome: { outcome: "error", code: "not-installed", reason }, obstacle: "agent", secrets: current };
}

/** Monitors a recorded service. */
export function* observe(job: Job, basis: StartRecord, options: InvokeOptions = {}): Steps<Invoked> {
  const candidates = yield* candidatesFor(job, basis);
  return verdictOf(yield* tryCandidates(job, basis, candidates, options), candidates);
}

/**
 * Performs a call other than a monitor on a recorded service. If no secret has changed, it uses the current revisions.
 * Otherwise monitors first look for a candidate that sees the service, and the call uses that candidate.
 *
 * If none does, a stop runs with every candidate, because an agent that cannot log in may skip its stop and report
 * success. Any other call runs once. If the right value may be gone (`doubt`), a call runs only if a monitor has
 * failed.
 */
export function* act(job: Job, basis: StartRecord, options: InvokeOptions = {}): Steps<Acted> {
  const candidates = yield* candidatesFor(job, basis);
  const { current, others, problem, doubt } = candidates;

  /**
   * Performs the call with these revisions. If a value is lacking, a failure counts as an agent that cannot be called.
   */
  function* actWith(secrets: Revisions, timeShare?: number, lack?: string): Steps<Acted> {
    const missing = lack ?? (Object.values(secrets).includes(OMITTED) ? problem : undefined);
    const attempt = yield* job.invoke(basis, secrets, { ...options, isLenient: true, ...given({ timeShare }) });
    if (missing !== undefined)
      return hasSucceeded(attempt) ? { ...attempt, proof: "stopped" } : asObstacle(attempt, missing);

    // A monitor that needs no login pins a wrong value too, so after any rotation a stop is checked.
    return job.record?.isRotated ? { ...attempt, proof: "inactive" } : attempt;
  }

  // The usual case: no secret has changed.
  if (others.length === 0 && doubt === undefined) return yield* actWith(current);

  const { answers, last, isFinal } = yield* tryCandidates(job, basis, candidates, { timeShare: CHECK_SHARE });
  if (last.obstacle !== undefined) return last;
  if (isFinal) return { ...(yield* actWith(last.secrets, LAST_SHARE)), witness: last.secrets };

  // No candidate sees a healthy service.
  const failing = answers.findLast(({ outcome }) => readingOf(outcome) === "failed")?.secrets;
  if (doubt !== undefined) {
    // Without a trusted value, act only if a monitor has failed. If a stop turns that failure into "stopped", the
    // failure was the service's, and no refused login.
    if (failing === undefined) return asObstacle(last, doubt);
    return { ...(yield* actWith(failing, LAST_SHARE, doubt)), witness: failing };
  }

  const [pinned = current, ...mixtures] = others;
  if (job.call.verb !== "stop") return yield* actWith(failing ?? pinned, LAST_SHARE);

  // Nothing tells which candidate can stop what is left of the service, so the stop runs with each.
  let result = yield* actWith(pinned, TRIAL_SHARE);
  for (const secrets of [current, ...mixtures]) {
    const attempt = yield* actWith(secrets, TRIAL_SHARE);
    if (hasSucceeded(attempt)) result = attempt;
  }
  return { ...result, proof: "stopped" };
}

/**
 * Monitors a service after its stop. If the candidates disagree, the answer of the `witness` counts, which could log in
 * just before the stop.
 */
export function* confirmStop(job: Job, basis: StartRecord, witness: Revisions | undefined): Steps<Invoked> {
  const candidates = yield* candidatesFor(job, basis);
  const isLimited = candidates.others.length > 0 || job.call.verb === "stop";
  const found = yield* tryCandidates(job, basis, candidates, isLimited ? { timeShare: TRIAL_SHARE } : {});
  const verdict = verdictOf(found, candidates);
  if (found.isFinal || isStopped(verdict)) return verdict;

  const ofWitness = witness && found.answers.find(({ secrets }) => sameParameters(secrets, witness));
  const stopped = found.answers.find(isStopped);
  if (ofWitness !== undefined || stopped === undefined || candidates.doubt !== undefined) return ofWitness ?? verdict;

  // Either the failure or the "stopped" comes from a refused login. A monitor without the secrets shows which: if it
  // fails in the same way, the failure was the refusal.
  const omitted = Object.fromEntries(Object.keys(candidates.current).map((key) => [key, OMITTED]));
  const control = yield* job.invoke(basis, omitted, { verb: "monitor", isLenient: true, timeShare: TRIAL_SHARE });
  const kindOf = ({ outcome, obstacle }: Attempt) =>
    obstacle ?? `${outcome.outcome} ${exitStatusOf(outcome, false).rc}`;
  return found.answers.every((answer) => isStopped(answer) || kindOf(answer) === kindOf(control)) ? stopped : verdict;
}
