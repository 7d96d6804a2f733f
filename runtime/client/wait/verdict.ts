// Decides from successive snapshots whether a wait has succeeded, has failed or goes on. It has no I/O and no clock.
//
// A wait follows a change until its goal (goal.ts) is reached. It covers the `judged` primitives; the `watched` ones
// are those whose pending work may still help (scope.ts). `before` and `after` are the cluster without and with the
// change, both before the cluster has acted on it. `now` is the latest snapshot.

import { failedFences } from "../../advice/checks/nodes.ts";
import { childNamed, type Element, sameElement } from "../../kernel/cib/element.ts";
import { compareVersions, versionOf } from "../../kernel/cib/version.ts";
import { outermostResources } from "../../model/edits/selection.ts";
import { changedFiles } from "../../model/files/configured.ts";
import { pendingAttributes } from "../../model/pending-attributes.ts";
import { formerFiles } from "../../model/records/former-files.ts";
import { retryText } from "../../model/status/format.ts";
import { isObserved } from "../../model/status/kinds.ts";
import { SystoleError } from "../../os/errors.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { takesFiles } from "../../services/controller/status/file-standing.ts";
import type { GraphAction } from "../../services/transition.ts";
import { deferredRestarts } from "../change/deferred-restarts.ts";
import { causedRollouts, hasNewContainers } from "../change/rollouts.ts";
import type { CibPair } from "../change/types.ts";
import { whyLines } from "../explain.ts";
import { isOnlyProbed } from "../resources/state.ts";
import { type Failure, FailureLog, failuresIn, failureText } from "./failures.ts";
import {
  type Goal,
  namedBy,
  newPrimaries,
  otherwiseText,
  reachedText,
  type Shortfall,
  UNFINISHED,
  unmet,
} from "./goal.ts";
import { repeatedFailures } from "./repeated-failures.ts";
import { type Scope, scopeOf } from "./scope.ts";
import { lacksPromotionScore, shortfallsOf } from "./shortfalls.ts";
import { type Snapshot, snapshotOf } from "./snapshot.ts";

/**
 * A result reaches the CIB in several writes, and a service may die right after its first monitor. So a state counts
 * once it has lasted this long.
 */
export const STABLE_MS = 1_000;
/** A service that was recovered is observed for one monitor interval more, up to this. */
const MAX_OBSERVATION_MS = 60_000;
/**
 * How long to wait for a promotion. Agents choose a primary in their monitors, so this is several default intervals.
 */
const ELECTION_MS = 60_000;
/** How many resources an error explains. Each explanation costs several runs of the scheduler. */
const MAX_EXPLAINED = 3;

const ACTIVATING: ReadonlySet<string> = new Set(["start", "promote", "migrate_from"]);
const WORK: ReadonlySet<string> = new Set([
  ...ACTIVATING,
  ...["stop", "demote", "migrate_to", "reload", "reload-agent", "clear_failcount"],
]);

export type Result =
  /** `text` may be empty. At `dueAtMs` the verdict changes even if the cluster does not. */
  | { readonly state: "waiting"; readonly text: string; readonly dueAtMs?: number }
  | { readonly state: "reached"; readonly text: string }
  | { readonly state: "failed"; readonly failure: SystoleError };

export class Verdict {
  readonly #goal: Goal;
  readonly #before: Snapshot;
  readonly #after: Snapshot;
  readonly #scope: Scope;
  readonly #failures: FailureLog;
  readonly #notified = new Set<string>();
  #notices: string[] = [];
  #last: Snapshot;
  #idleSinceMs: number | undefined;
  /** How long the cluster must stay idle before the goal counts as reached. */
  #observationMs = 0;

  constructor(goal: Goal, { before, after }: CibPair, epochMs: number) {
    this.#goal = goal;
    this.#before = snapshotOf(before, epochMs);
    this.#after = after === before ? this.#before : snapshotOf(after, epochMs);
    this.#last = this.#after;
    this.#scope = scopeOf(goal, this.#before, this.#after);
    this.#failures = new FailureLog(this.#before, this.#after);
    if (this.#after.isPartial || this.#scope.judged.some((id) => isActivating(this.#after, id)))
      this.#observationMs = STABLE_MS;
  }

  /** The CIB of the last snapshot that was judged. */
  get lastCib(): Element {
    return this.#last.cib;
  }

  /** The incidents since the last call, including those that the cluster recovers from. */
  takeNotices(): string[] {
    return this.#notices.splice(0);
  }

  /**
   * Judges the next snapshot. The first rule that applies decides:
   * - The wait fails at once on a problem that waiting cannot solve (`#finalProblem`).
   * - The goal `shut-down` goes on waiting. It is decided when the connection closes (`disconnected`).
   * - The wait goes on while a judged resource or a rollout has work, or while other work or an awaited node attribute
   *   may still solve a problem.
   * - Otherwise the cluster is idle. Without a problem, the wait succeeds after `#observationMs`. With one, it fails
   *   after STABLE_MS, or after ELECTION_MS if an agent has yet to choose a primary.
   *
   * `pending` lists the operations in flight, because a plan lacks those that began before the change.
   */
  observe(now: Snapshot, nowMs: number, pending?: StatusReport["pending"]): Result {
    if (this.#isBehind(now)) return waiting("");

    this.#last = now;
    this.#record(now);
    const final = this.#finalProblem(now);
    if (final !== undefined) return this.#failed([final, ...this.#rollouts(now, "halted")]);

    const goal = this.#goal;
    if (goal.kind === "shut-down") return waiting(activeOnText(now, goal.node));

    const { judged, watched } = this.#scope;
    if (this.#observationMs < STABLE_MS && judged.some((id) => isActivating(now, id))) this.#observationMs = STABLE_MS;

    const inFlight = new Set(pending?.resources.map((id) => now.primitiveOf(id)));
    const isInFlight = (id: string) => pending?.complete === false || inFlight.has(id);
    const isBusy = (id: string) => isInFlight(id) || hasWork(now, id) || awaitsOwner(now, id);
    // The first test needs no plan.
    if (judged.some(isInFlight) || judged.some(isBusy)) return this.#busy(pendingText(now, judged));
    const [rollout] = this.#rollouts(now, "running");
    if (rollout !== undefined) return this.#busy(rollout.text);
    // Until then, the cluster may take the change back.
    const isUnconfirmed = (id: string) => formerFiles(now.cib).has(id) && takesFiles(now.cib, id, now.moment);
    if (judged.some(isUnconfirmed)) return waiting("");

    // The judged resources are idle. A problem is not final while other work or an awaited attribute may solve it.
    const problems = this.#problems(now);
    if (problems.length > 0 && watched.some(isBusy)) return this.#busy(pendingText(now, watched));
    const hasFailed = problems.some(({ resource }) => this.#failures.of(resource).length > 0);
    const attribute = hasFailed ? undefined : this.#awaitedAttribute(now, problems.length > 0);
    if (attribute !== undefined) return this.#busy(attribute);

    // Nothing is pending. Decide once that has lasted long enough.
    const idleSinceMs = this.#idleSinceMs ?? nowMs;
    this.#idleSinceMs = idleSinceMs;
    const waitUntilIdleFor = (durationMs: number, text = ""): Result | undefined =>
      nowMs - idleSinceMs < durationMs ? { state: "waiting", text, dueAtMs: idleSinceMs + durationMs } : undefined;
    if (problems.length === 0) return waitUntilIdleFor(this.#observationMs) ?? this.#reached(now);

    const electing = hasFailed ? undefined : judged.find((id) => lacksPromotionScore(now, id));
    if (electing === undefined) return waitUntilIdleFor(STABLE_MS) ?? this.#failed(problems);
    return waitUntilIdleFor(ELECTION_MS, `Waiting for the promotion of ${electing}.`) ?? this.#failed(problems);
  }

  /** The connected node is gone. After a failed stop, that was a fence and not a shutdown. */
  disconnected(): Result {
    const failure = this.#failures.all.find(({ operation }) => operation === "stop");
    if (failure === undefined) return { state: "reached", text: reachedText(this.#goal, this.#last) };
    return this.#failed([
      { resource: failure.resource, text: `${failure.node} did not stop cleanly.`, isExplained: true },
    ]);
  }

  /** The error for a timeout or an abort. */
  unfinished(): SystoleError {
    const text = `The cluster has not finished, and this command has stopped waiting. "systole status" shows the progress.`;
    const details = [
      ...this.#failures.all.map((failure) => `Failed: ${failureText(failure)}`),
      otherwiseText(this.#goal),
    ];
    return new SystoleError(UNFINISHED[this.#goal.kind], text, { details });
  }

  /**
   * The result of success. A reload should cause no interruption, so the restarts after a failed reload are reported.
   */
  #reached(now: Snapshot): Result {
    const reloaded = this.#failures.all
      .filter(({ operation, keepsRunning }) => operation === "reload" && !keepsRunning)
      .map(({ resource }) => resource);
    const isRestarted = (id: string): boolean =>
      (reloaded.includes(id) || !hasWork(this.#after, id)) &&
      this.#before.running(id).length > 0 &&
      now.activations(id).some((key) => !this.#before.activations(id).includes(key));
    const restarted = reloaded.length === 0 ? [] : this.#scope.judged.filter(isRestarted);
    if (restarted.length > 0)
      this.#notices.push(
        `Warning: to recover from the failed reload, the cluster has restarted ${restarted.join(", ")}.`,
      );
    this.#notices.push(...instabilityWarnings(this.#goal, now));

    const primaries = newPrimaries(this.#goal, this.#scope.judged, this.#before, now);
    return { state: "reached", text: [reachedText(this.#goal, now), ...primaries].join(" ") };
  }

  #busy(text: string): Result {
    this.#idleSinceMs = undefined;
    return waiting(text);
  }

  /**
   * Whether the snapshot still lacks the change. The coordinator confirms a change before every node has committed it.
   */
  #isBehind({ cib }: Snapshot): boolean {
    const [old, next] = [this.#before, this.#after].map((snapshot) => childNamed(snapshot.cib, "configuration"));
    if (compareVersions({ ...versionOf(cib), numUpdates: 0 }, versionOf(this.#before.cib)) > 0) return false;
    return old !== undefined && next !== undefined && !sameElement(old, next);
  }

  /**
   * Records the new failures and fences as notices. After a failed recurring monitor, it extends the observation by
   * that monitor's interval, because the next run may fail again.
   */
  #record(now: Snapshot): void {
    const goal = this.#goal;
    const { judged, prerequisites } = this.#scope;
    const isRelevant = ({ resource, node, operation }: Failure): boolean =>
      goal.kind === "shut-down"
        ? node === goal.node && operation === "stop"
        : judged.includes(resource) || prerequisites.has(resource);
    for (const failure of this.#failures.observe(now, isRelevant)) {
      this.#notices.push(
        `Warning: ${failure.operation} of ${failure.part} failed on ${failure.node}: ${failure.error}`,
      );
      this.#idleSinceMs = undefined;
      if (failure.intervalMs === 0 || goal.kind === "stopped") continue;
      this.#observationMs = Math.max(this.#observationMs, Math.min(failure.intervalMs + STABLE_MS, MAX_OBSERVATION_MS));
    }
    // A fence deletes the history of its target, and with it the failure that has caused it.
    const fences = now
      .fencesSince(this.#before)
      .map(({ target, cause }) => `Warning: ${target} was fenced${cause === undefined ? "." : `: ${cause.text}`}`);
    // An earlier change of files may be tried only now, as after maintenance.
    const isTried = (id: string) => judged.includes(id) && formerFiles(this.#before.cib).has(id);
    const takenBack = changedFiles(now.cib, this.#after.cib).flatMap(({ resource }) =>
      isTried(resource) ? `Warning: the new files of ${resource} are taken back.` : [],
    );
    for (const text of [...failedFences(now.status), ...fences, ...takenBack]) {
      if (!this.#notified.has(text)) this.#notices.push(text);
      this.#notified.add(text);
    }
  }

  /** A problem that the cluster does not recover from by itself, although it stays busy. */
  #finalProblem(now: Snapshot): Shortfall | undefined {
    const { repeated, all } = this.#failures;
    if (repeated !== undefined) {
      const { resource, node } = repeated;
      return { resource, text: `${resource} keeps failing on ${node}.`, isExplained: true };
    }

    const lastFence = (node: string) =>
      now.status.fencingHistory.findLast(({ target, state }) => target === node && state !== "pending");
    const isFenceFailed = (node: string): boolean => {
      const fence = lastFence(node);
      return fence?.state === "failed" && fence.epochMs >= this.#before.status.epochMs;
    };
    const goal = this.#goal;
    // A node in maintenance stops whatever is blocked there.
    const mustVacate = goal.kind === "shut-down" && !isInMaintenance(now, goal.node);
    const blocked = mustVacate ? failuresIn(now).filter(({ node }) => node === goal.node) : [];

    // A failed stop is final if the fence that should follow has failed too, or if it blocks the shutdown of its node.
    const stuck = [...all, ...blocked].find(
      ({ resource, node, operation }) =>
        operation === "stop" &&
        now.activities(resource).some((activity) => {
          return (
            activity.node === node &&
            activity.failed &&
            (isFenceFailed(node) || (activity.blocked && !isOnlyProbed(activity) && mustVacate))
          );
        }),
    );
    return stuck && { resource: stuck.resource, text: `${stuck.resource} has not stopped on ${stuck.node}.` };
  }

  /** All that keeps the wait from succeeding if the cluster does nothing more. */
  #problems(now: Snapshot): Shortfall[] {
    const goal = this.#goal;
    const { judged, enabled } = this.#scope;
    const requested = goal.kind === "running" || goal.kind === "restarted" ? namedBy(goal, now) : [];
    const timeline = { before: this.#before, after: this.#after, now };
    const shortfalls = judged.flatMap((id) => {
      const subject = { id, isRequested: requested.includes(id), isEnabled: enabled.includes(id) };
      return shortfallsOf({ ...subject, failures: this.#failures.of(id) }, timeline);
    });
    const deferred = (goal.mayBeDeferred ? [] : deferredRestarts(this.#before.cib, this.#after.cib)).map(
      ({ resource, text }): Shortfall => ({ resource, text, isExplained: true }),
    );
    // A cycle of order constraints fails the wait, unless the goal is a stop that has succeeded: a resource on the
    // cycle must be deletable.
    const own = unmet(goal, now);
    const cycle = goal.kind === "stopped" && own.length === 0 ? undefined : now.blockingCycle();
    const blocked: Shortfall[] = cycle === undefined ? [] : [{ resource: "", text: cycle, isExplained: true }];
    return [...own, ...shortfalls, ...deferred, ...blocked, ...this.#rollouts(now, "halted")];
  }

  /** The rollouts in this state that the change has caused. */
  #rollouts(now: Snapshot, wanted: "running" | "halted"): Shortfall[] {
    const isAwaited = (id: string) =>
      hasNewContainers(this.#before.cib, this.#after.cib, id) ||
      causedRollouts(this.#before, this.#after).some(({ bundle }) => bundle === id);
    return now.rollouts
      .filter(({ bundle, state }) => state === wanted && isAwaited(bundle))
      .map(({ bundle, text }) => ({ resource: bundle, text, isExplained: true }));
  }

  /**
   * The text of the wait for a node attribute that is still due, such as a first ping result. It is awaited if it may
   * solve a problem, or, for the goal `settled`, because it may cause moves.
   */
  #awaitedAttribute({ cib, moment }: Snapshot, hasProblems: boolean): string | undefined {
    const isSettling = this.#goal.kind === "settled";
    const pending = pendingAttributes(cib, moment).find(
      ({ source }) => hasProblems || (isSettling && source !== undefined),
    );
    if (pending === undefined) return undefined;
    const { name, source } = pending;
    return `Waiting for ${source === undefined ? `the node attribute ${name}` : `the first result of ${source} (${name})`}.`;
  }

  /** Leads with the operation that has failed, then the state, its reasons, and what holds now. */
  #failed(problems: readonly Shortfall[]): Result {
    const { cib, status } = this.#last;
    const isOfProblem = ({ resource }: Failure): boolean =>
      problems.some((shortfall) => shortfall.resource === resource);
    const { all } = this.#failures;
    const failures = all.length > 0 ? all : failuresIn(this.#last).filter(isOfProblem);
    const operations = [...failures.filter(isOfProblem), ...failures.filter((failure) => !isOfProblem(failure))];
    const states = problems.map(({ text }) => text);
    const lines =
      all.length > 0 ? [...operations.map(failureText), ...states] : [...states, ...operations.map(earlier)];
    const [first, ...others] = new Set(lines);

    const unexplained = problems.filter(({ resource, isExplained }) => !isExplained && this.#last.configured(resource));
    // After a new failure or a failed stop, advise a cleanup instead of explaining the placement: for a resource that
    // cannot stop, the explanation would say how to start or promote it.
    const needsCleanup = (id: string): boolean =>
      failures.some(({ resource, operation }) => resource === id && (all.length > 0 || operation === "stop"));
    const reasons = outermostResources(cib, [...new Set(unexplained.map(({ resource }) => resource))])
      .slice(0, MAX_EXPLAINED)
      .flatMap((id) => (needsCleanup(id) ? cleanupAdvice(this.#last, id) : whyLines(cib, status, id)));
    const details = [...others, ...reasons, otherwiseText(this.#goal)];
    return {
      state: "failed",
      failure: new SystoleError("held", `Failed: ${first}`, { details, data: { problem: first } }),
    };
  }
}

/** Warns of services that run now but have failed repeatedly. In a slow crash loop, a service outlasts the wait. */
function instabilityWarnings(goal: Goal, now: Snapshot): string[] {
  const named = namedBy(goal, now);
  return repeatedFailures(now).flatMap(({ resource, node, reason, result }) => {
    const id = now.primitiveOf(resource);
    const runsThere = named.includes(id) && now.running(id).some((activity) => activity.node === node);
    return runsThere ? `Warning: ${id} has failed repeatedly on ${node}, and may fail again: ${reason || result}` : [];
  });
}

function earlier(failure: Failure): string {
  return `Failed earlier: ${failureText(failure)}`;
}

function waiting(text: string): Result {
  return { state: "waiting", text };
}

function isActivating(snapshot: Snapshot, id: string): boolean {
  return snapshot.planned(id).actions.some(({ operation }) => ACTIVATING.has(operation));
}

/**
 * Whether a wait has to wait for an action. A probe and the first run of a monitor count, because until then the state
 * is only assumed. A monitor with a start delay does not count, because the delay may be hours.
 */
export function isWork({ operation, attributes }: GraphAction): boolean {
  return WORK.has(operation) || (operation === "monitor" && Number(attributes["CRM_meta_start_delay"] ?? 0) === 0);
}

export function hasWork(now: Snapshot, id: string): boolean {
  return (
    now.activities(id).some((activity) => activity.pending && isObserved(activity)) ||
    now.planned(id).actions.some(isWork)
  );
}

/** A member is about to connect to a node on which the resource was active, and will tell its state. */
function awaitsOwner(now: Snapshot, id: string): boolean {
  return now.activities(id).some(({ node }) => now.reconnectingNodes.has(node) && hasWork(now, node));
}

function pendingText(now: Snapshot, ids: readonly string[]): string {
  return ids
    .flatMap((id) =>
      now.activities(id).flatMap(({ pending, node }) => (pending ? `${id} is ${pending} on ${node}` : [])),
    )
    .join(", ");
}

function activeOnText({ primitives, status }: Snapshot, node: string): string {
  if (status.maintenance || status.nodes.some(({ name, maintenance }) => name === node && maintenance)) return "";
  const active = [...primitives.values()].filter(
    ({ agent = "", managed, maintenance, activities }) =>
      managed &&
      !maintenance &&
      !agent.startsWith("stonith:") &&
      activities.some((activity) => activity.node === node && activity.role !== "Stopped"),
  );
  return active.length === 0 ? "" : `Waiting for ${active.map(({ id }) => id).join(", ")}: still on ${node}.`;
}

function isInMaintenance({ status }: Snapshot, node: string): boolean {
  return status.maintenance || status.nodes.some(({ name, maintenance }) => name === node && maintenance);
}

function cleanupAdvice({ status }: Snapshot, id: string): string {
  const command = `systole resource cleanup ${id}`;
  const { retry } =
    status.failures.find((failure) => failure.retry?.state === "scheduled" && failure.resource === id) ?? {};
  return retry ? `${retryText(retry, status.epochMs)} To retry at once: ${command}` : `After the fix: ${command}`;
}
