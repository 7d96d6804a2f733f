// Reads what a member reports after it has restarted without a clean stop, and decides whether probes can replace its
// fence. They can if the node has its start records (its own list of the services that it started), and each probe
// gives an answer. See runtime/services/controller/node-states.md.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import { memoize } from "../../kernel/objects.ts";
import { doubtOf } from "../history/doubts.ts";
import { type Entry, entriesOf, historiesOf, isProbe, STATUS } from "../history/entries.ts";
import { PROGRESS } from "../history/stop-rules.ts";
import { verdictOf } from "../history/verdict.ts";

/**
 * The attribute of <node_state> in which a node reports its restart: INCARNATION.SINCE, then ".programs" or
 * ".loop.EPOCH_SECONDS".
 */
export const RESTART = "systole-restart";

/** The attribute of <node_state> in which a node reports that its watchdog has stayed armed since before its start. */
export const INHERITED_WATCHDOG = "systole-inherited-watchdog";

/** This many restarts without a clean stop within the period are a crash loop. */
export const LOOP_RESTARTS = 3;
export const LOOP_PERIOD_MS = 600_000;

export interface RestartReport {
  /** The node has the start records of this incarnation and of all later ones. */
  readonly since: Incarnation;
  /** The previous process of this boot did not stop cleanly. Only the node itself knows this. */
  readonly hasCrashed?: boolean | undefined;
  /** The node could not end all programs of the unfinished operations of those incarnations. */
  readonly hasPrograms?: boolean | undefined;
  /** When the node started, if that was in a crash loop. */
  readonly loopEpochSeconds?: number | undefined;
  /** The transient attributes that the previous process has left, as names and values. */
  readonly attributes?: readonly (readonly [string, string])[] | undefined;
  /** The previous process has left the watchdog armed. */
  readonly inheritsWatchdog?: boolean | undefined;
}

/**
 * Why probes cannot replace the fence. `no-records`: the node has lost the memory of its boot. `probe`:
 * an agent could not tell whether a recorded service runs.
 */
export type RestartFault = "no-records" | "programs" | "crash-loop" | "probe";

/**
 * What follows the restart of a member. `probing`: its start records are not all probed yet. `waiting`: its fence is
 * due, but has to wait. `settled`: its earlier incarnation is accounted for.
 */
export interface Restart {
  readonly stage: "probing" | "waiting" | "fencing" | "settled";
  readonly earlier: Incarnation;
  readonly fault?: RestartFault | undefined;
}

export const RESTART_FAULTS: Readonly<Record<RestartFault, string>> = {
  "no-records": "it cannot tell which of its operations were unfinished",
  programs: "it could not end the programs of its unfinished operations",
  "crash-loop": `it has done so ${LOOP_RESTARTS} times within ${LOOP_PERIOD_MS / 60_000} minutes`,
  probe: "the probe of a service that it had started gave no answer",
};

export function formatRestart(incarnation: Incarnation, report: RestartReport): string {
  const { since, hasPrograms, loopEpochSeconds } = report;
  if (hasPrograms) return `${incarnation}.${since}.programs`;
  return loopEpochSeconds === undefined
    ? `${incarnation}.${since}`
    : `${incarnation}.${since}.loop.${loopEpochSeconds}`;
}

export function restartIn(state: Element | undefined): (RestartReport & { incarnation: Incarnation }) | undefined {
  const [, incarnation, since, programs, loop] =
    /^(\d+)\.(\d+)(?:\.(programs)|\.loop\.(\d+))?$/.exec(state?.attributes[RESTART] ?? "") ?? [];
  if (incarnation === undefined) return undefined;

  const loopEpochSeconds = loop === undefined ? undefined : Number(loop);
  return {
    incarnation: Number(incarnation),
    since: Number(since),
    hasPrograms: programs !== undefined,
    loopEpochSeconds,
  };
}

/**
 * Why the node cannot be sure that its unfinished operations have ended, if so. `earlier`: the incarnation that did not
 * stop cleanly.
 */
function unfinishedOperationsFault(state: Element | undefined, earlier: Incarnation): RestartFault | undefined {
  const report = restartIn(state);
  if (report === undefined || report.since > earlier) return "no-records";
  return report.hasPrograms ? "programs" : undefined;
}

/**
 * Why a restarted node must be fenced. Undefined if probes suffice. A crash loop lapses once the node has run for a
 * whole period.
 */
export function restartFaultOf(
  state: Element | undefined,
  earlier: Incarnation,
  epochMs: number,
): RestartFault | undefined {
  const loopEpochSeconds = restartIn(state)?.loopEpochSeconds ?? Number.NEGATIVE_INFINITY;
  const isLoop = epochMs < loopEpochSeconds * 1_000 + LOOP_PERIOD_MS;
  return (
    unfinishedOperationsFault(state, earlier) ??
    (hasDoubts(state, earlier) ? "probe" : isLoop ? "crash-loop" : undefined)
  );
}

/**
 * Whether this history entry is a probe that leaves open if a service of a restarted node runs, so that only a fence
 * can settle it. That holds for any probe whose agent could not be called. It also holds for the failed probe of a
 * service that the node had started, in three cases: the agent gave no exit code, the agent could not tell, or an
 * unfinished operation may still change the service. Any other failure is an answer, and is recovered as usual.
 */
export function isInDoubt(entry: Entry, state: Element | undefined, earlier: Incarnation): boolean {
  if (!isProbe(entry) || entry.status === STATUS.pending) return false;

  const doubt = doubtOf(entry.element);
  if (doubt === "uncallable") return true;
  // Otherwise only the failed probe of a service that the node had started matters.
  if (entry.element.attributes[PROGRESS] !== "start" || verdictOf(entry, true) !== "failed") return false;
  return (
    entry.status !== STATUS.done || doubt === "unreadable" || unfinishedOperationsFault(state, earlier) !== undefined
  );
}

const probesIn = memoize((history: Element) => entriesOf(history).filter(isProbe));

export function hasDoubts(state: Element | undefined, earlier: Incarnation): boolean {
  return historiesOf(state).some((history) => probesIn(history).some((entry) => isInDoubt(entry, state, earlier)));
}
