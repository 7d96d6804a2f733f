// One run: asks for the assessment, causes the faults under a client, and compares both with what that client saw.

import { setTimeout as sleep } from "node:timers/promises";
import type { WhatIfReport } from "../../../runtime/advice/forecast/types.ts";
import type { AvailabilityReport } from "../../../runtime/client/diagnostics/availability.ts";
import type { Outage } from "../../../runtime/model/records/availability/record.ts";
import type { Verdict } from "../../../runtime/model/status/readiness-schema.ts";
import { eventually } from "../../eventually.ts";
import type { Scope } from "../../scope.ts";
import type { Plan } from "./plan.ts";
import { longestDetectionMs } from "./quorum.ts";
import { type ClientOutage, recordProblems } from "./record.ts";
import { Site } from "./site.ts";

/**
 * Above the default `stonith-watchdog-timeout`, with the fence delay of two nodes before it and the retries of a failed
 * start after it.
 */
const RECOVERY_LIMIT_MS = 27_000;
/** Added to that limit: the detection itself, and two more in the fence delay. */
const DETECTIONS_IN_RECOVERY = 3;
/** A killed process may answer for a moment longer. */
const DYING_MS = 100;
/** The client is served for this long before each fault. */
const QUIET_MS = 3_000;
/** An outage that is still open in the record after this time is judged as it is. */
const RECORD_LIMIT_MS = 15_000;
const POLL_INTERVAL_MS = 500;

export interface Result {
  readonly verdict: Verdict;
  readonly summary: string;
  readonly hasSurvived: boolean;
  readonly outages: readonly ClientOutage[];
  /** Where the availability record disagrees with the client. */
  readonly problems: readonly string[];
}

async function query<Answer>({ cluster, witness }: Site, command: string): Promise<Answer> {
  const { out, err } = await cluster.attempt(witness, `systole ${command} --json`);
  if (!out.startsWith("{") || "error" in JSON.parse(out)) throw new Error(`systole ${command}: ${out}${err}`);
  return JSON.parse(out);
}

/** `sinceEpochMs`: the end of the last outage. */
async function observe(
  site: Site,
  sinceEpochMs: number,
  limitMs: number,
  fault: () => void | Promise<void>,
): Promise<ClientOutage> {
  const { answers } = site;
  const readyEpochMs = Math.max(sinceEpochMs + QUIET_MS, Date.now());
  await eventually(() => (answers.at(-1)?.epochMs ?? 0) > readyEpochMs, "the client is served");

  const beganEpochMs = Date.now();
  await fault();
  const injectedEpochMs = Date.now() + DYING_MS;
  // By the time of the request: on a busy machine, the client may read an earlier answer long after the fault.
  const firstAfter = () => answers.find(({ sentEpochMs }) => sentEpochMs > injectedEpochMs)?.epochMs;
  while (firstAfter() === undefined && Date.now() - injectedEpochMs < limitMs) await sleep(100);

  const fromEpochMs = answers.findLast(({ epochMs }) => epochMs <= injectedEpochMs)?.epochMs ?? beganEpochMs;
  return { fromEpochMs, toEpochMs: firstAfter() };
}

/** The client is served before the start has ended, and so before the record has the end of the outage. */
async function recordedOutages(site: Site, loss: ClientOutage): Promise<Outage[]> {
  const deadlineMs = performance.now() + RECORD_LIMIT_MS;
  for (;;) {
    const { services } = await query<AvailabilityReport>(site, "availability");
    const outages = services.flatMap((service) => service.outages);

    const isOver = outages.every(({ endEpochMs }) => endEpochMs !== undefined);
    const hasLoss = outages.some(({ endEpochMs = 0 }) => endEpochMs > loss.fromEpochMs);
    if (loss.toEpochMs === undefined || (isOver && hasLoss) || performance.now() > deadlineMs) return outages;
    await sleep(POLL_INTERVAL_MS);
  }
}

export async function runPlan(scope: Scope, plan: Plan, detectionMs: number): Promise<Result> {
  const site = await Site.build(scope, plan, detectionMs);
  const builtEpochMs = Date.now();
  const limitMs = RECOVERY_LIMIT_MS + DETECTIONS_IN_RECOVERY * detectionMs;
  const outages: ClientOutage[] = [];

  if (plan.isSequence) {
    outages.push(await observe(site, builtEpochMs, limitMs, () => site.crashServer()));
    await site.settle();
  }
  await plan.defect?.inject(site);

  const { verdict, losses } = await query<WhatIfReport>(site, `what-if ${site.victim.name}`);
  const summary = losses.flatMap((one) => [one.summary, ...one.doubts.map(({ text }) => text)]).join(" ");
  const loss = await observe(site, outages[0]?.toEpochMs ?? builtEpochMs, limitMs, () => site.cutPower(site.victim));
  outages.push(loss);

  const maxWidthMs = site.service.monitorIntervalMs + longestDetectionMs(plan.quorum, detectionMs);
  const problems = recordProblems(outages, await recordedOutages(site, loss), maxWidthMs);
  return { verdict, summary, hasSurvived: loss.toEpochMs !== undefined, outages, problems };
}
