// One run: asks for the assessment, causes the faults under a client, and compares both with what that client saw.

import { setTimeout as sleep } from "node:timers/promises";
import type { AvailabilityReport } from "../../../runtime/client/diagnostics/availability.ts";
import type { WhatIfReport } from "../../../runtime/client/what-if/types.ts";
import type { Verdict } from "../../../runtime/model/status/readiness-schema.ts";
import { eventually } from "../../eventually.ts";
import type { Scope } from "../../scope.ts";
import { DEFECTS } from "./defects.ts";
import type { Plan } from "./plan.ts";
import { type ClientOutage, recordProblems } from "./record.ts";
import { MONITOR_INTERVAL_MS, Site } from "./site.ts";

/** Above the default `stonith-watchdog-timeout`, with the detection before it and the retries of a failed start after it. */
const RECOVERY_LIMIT_MS = 30_000;
/** An answer may be on its way at the fault. */
const IN_FLIGHT_MS = 100;
/** The client is served for this long before each fault. */
const QUIET_MS = 3_000;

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

async function observe({ answersEpochMs }: Site, fault: () => Promise<unknown>): Promise<ClientOutage> {
  const readyEpochMs = Date.now() + QUIET_MS;
  await eventually(() => (answersEpochMs.at(-1) ?? 0) > readyEpochMs, "the client is served");

  const beganEpochMs = Date.now();
  await fault();
  const injectedEpochMs = Date.now() + IN_FLIGHT_MS;
  const firstAfter = () => answersEpochMs.find((epochMs) => epochMs > injectedEpochMs);
  while (firstAfter() === undefined && Date.now() - injectedEpochMs < RECOVERY_LIMIT_MS) await sleep(100);

  const fromEpochMs = answersEpochMs.findLast((epochMs) => epochMs <= injectedEpochMs) ?? beganEpochMs;
  return { fromEpochMs, toEpochMs: firstAfter() };
}

export async function runPlan(scope: Scope, plan: Plan, detectionMs: number): Promise<Result> {
  const site = await Site.build(scope, plan, detectionMs);
  const { cluster, victim, witness } = site;
  const outages: ClientOutage[] = [];

  if (plan.isSequence) {
    // The pid file names the master, which leads the process group of its workers.
    outages.push(await observe(site, () => cluster.sh(victim, "kill -KILL -- -$(cat /run/web.pid)")));
    await cluster.runs(witness, "web", (on) => on === victim.name);
  }
  if (plan.defect !== undefined) await DEFECTS[plan.defect].inject(site);

  const { verdict, summary } = await query<WhatIfReport>(site, `what-if ${victim.name}`);
  const loss = await observe(site, () => {
    // The search for its other processes takes a while, in which the node would still send heartbeats.
    cluster.signal(victim, "SIGKILL");
    return cluster.powerOff(victim);
  });
  outages.push(loss);

  // The end of a start is recorded after the client's first answer.
  await sleep(QUIET_MS);
  const { services } = await query<AvailabilityReport>(site, "availability web");
  const problems = recordProblems(outages, services[0]?.outages ?? [], MONITOR_INTERVAL_MS + detectionMs);
  return { verdict, summary, hasSurvived: loss.toEpochMs !== undefined, outages, problems };
}
