// The computations of observers that grow with the cluster. Their parameters and results can be sent to a thread.

import { setTimeout as sleep } from "node:timers/promises";
import { assess } from "../../advice/forecast/assess.ts";
import type { Snapshot } from "../../advice/forecast/predict.ts";
import { metricSteps } from "../../advice/metrics/metrics.ts";
import type { Counts } from "../../advice/metrics/statistics.ts";
import { findingsOf, type OwnProblems } from "../../advice/paging/findings.ts";
import { stepsOfReport } from "../../advice/status/status-of-report.ts";
import { planChange } from "../../client/change/plan.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { AvailabilityRecord } from "../../model/records/availability/record.ts";
import type { Steps } from "../../model/steps.ts";
import { optionsAt } from "../../node/planner/plans.ts";
import { nowMs } from "../../os/clock.ts";
import { SLICE_MS } from "../../os/concurrency.ts";
import { localZone } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { findOutages } from "../../services/alerts/outages.ts";
import type { Findings } from "../../services/alerts/problems/findings.ts";
import type { OutageQuery } from "../../services/messages.ts";
import { disturbances, type Schedule, schedule } from "../../services/scheduler/mod.ts";
import { placementsOf } from "../placement-reasons.ts";

/** The readiness assessment plans the loss of one node after the other, and begins no further one after this time. */
const ASSESSMENT_BUDGET_MS = 30_000;

/** A job gets the CIB as a separate argument, because the worker thread has its own copy. */
type WithoutCib<Whole> = Omit<Whole, "cib">;

/** Each job returns `Steps`: a generator that yields wherever `runJob` may pause it. */
const JOBS = {
  readiness(cib: Element, report: WithoutCib<Snapshot["report"]>, rest: Omit<Snapshot, "report">) {
    const untilMs = nowMs() + ASSESSMENT_BUDGET_MS;
    return assess({ ...rest, report: { ...report, cib } }, () => nowMs() < untilMs);
  },
  metrics: (
    cib: Element,
    report: WithoutCib<StatusReport>,
    counts: Counts,
    record: AvailabilityRecord | undefined,
    assessed?: StatusReport["readiness"],
  ) => metricSteps({ ...report, cib }, counts, record, assessed),
  outages: (cib: Element, query: WithoutCib<OutageQuery>) => findOutages({ ...query, cib }, localZone),
  problems,
  consequences,
  causes: (cib: Element, epochMs: number) => explain(cib, epochMs, disturbances),
  why: (cib: Element, epochMs: number, resource: string) =>
    explain(cib, epochMs, ({ placements }) => placementsOf(resource, placements)),
};

export type JobName = keyof typeof JOBS;
export type JobParams<Name extends JobName> =
  Parameters<(typeof JOBS)[Name]> extends [Element, ...infer Rest] ? Rest : never;
export type JobResult<Name extends JobName> =
  ReturnType<(typeof JOBS)[Name]> extends Steps<infer Result> ? Result : never;

export interface Job<Name extends JobName = JobName> {
  readonly name: Name;
  readonly params: JobParams<Name>;
}

function* problems(cib: Element, report: WithoutCib<StatusReport>, members: readonly OwnProblems[]): Steps<Findings> {
  const status = yield* stepsOfReport({ ...report, cib });
  yield;
  return findingsOf(cib, status, members);
}

/** What the cluster would do because of a change, as the lines of a preview. */
function* consequences(before: Element, after: Element): Steps<string[]> {
  const { actions } = planChange(before, after);
  yield;
  return actions.flatMap(({ blocked, verb, subject, detail }) =>
    blocked ? [] : `${verb} ${subject}${detail && ` (${detail})`}`,
  );
}

function* explain<Result>(cib: Element, epochMs: number, read: (plan: Schedule) => Result): Steps<Result> {
  const plan = schedule(cib, { ...optionsAt(Math.floor(epochMs / 1_000)), explain: true });
  yield;
  return read(plan);
}

/** No job of this thread runs before this time. */
let restUntilMs = 0;

/** Runs in time slices. All jobs together take at most `cpuShare` of this thread's time. */
export async function runJob<Name extends JobName>(
  { name, params }: Job<Name>,
  cib: Element,
  { signal, cpuShare }: { readonly signal: AbortSignal; readonly cpuShare: number },
): Promise<JobResult<Name>> {
  const jobs: { [Key in JobName]: (cib: Element, ...params: JobParams<Key>) => Steps<JobResult<Key>> } = JOBS;
  const steps = jobs[name](cib, ...params);

  for (;;) {
    do await sleep(Math.max(0, restUntilMs - nowMs()), undefined, { signal });
    while (nowMs() < restUntilMs);

    const beganMs = nowMs();
    let step = steps.next();
    while (!step.done && nowMs() - beganMs < SLICE_MS) step = steps.next();
    restUntilMs = beganMs + (nowMs() - beganMs) / cpuShare;
    if (step.done) return step.value;
  }
}
