// Commands that return when the cluster has done it: they look until it is so, say meanwhile what is under way, and end when nothing
// leads there any more.

import type { ApiClient } from "../../api/client.ts";
import type { StatusReport } from "../../api/schema.ts";
import { failedFences, statusOfReport } from "../../api/status-of-report.ts";
import { EXIT } from "../../host/errors.ts";
import { md5Hex } from "../../host/md5.ts";
import { localZone } from "../../host/time-zone.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { findResource } from "../../model/edits/plan.ts";
import type { Activity, ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { byPrimitive, primitiveIds } from "../../services/scheduler/explain/goal.ts";
import type { Schedule } from "../../services/scheduler/result.ts";
import { schedule } from "../../services/scheduler/schedule.ts";
import { CliFailure, refused } from "../failure.ts";
import type { CliIo } from "../io.ts";
import type { SessionOptions } from "../session.ts";
import type { Activities, Outcome, Shortfall } from "./wait-outcome.ts";

const STATUS_TIMEOUT_MS = 10_000;
/** As long as the operations of a move may take. */
const WAIT_TIMEOUT_MS = 10 * 60_000;
const LOOK_EVERY_MS = 250;
/** A plan that does not lead there is believed when it has been the same for so many looks. */
const LOOKS_HELD = 4;
/** The same for a planned promotion that is missing although nothing has failed: agents may take seconds to choose an instance. */
const LOOKS_FOR_PROMOTION = 120;

/** What changes where a resource runs, and as what. */
export const MOVING = ["start", "stop", "promote", "demote", "migrate_to", "migrate_from"];

/** The cluster at one moment. */
export interface Look {
  readonly cib: Element;
  readonly status: ClusterStatus;
  readonly found: Activities;
  /** What the cluster would do now. */
  readonly plan: () => Schedule;
}

/** What is waited for. */
export interface Wait {
  readonly resources: readonly string[];
  /** The sentence that says that it is so; undefined while it is not. */
  readonly done: (look: Look) => string | undefined;
  /** Whether the cluster is about to do it. */
  readonly isPlanned: (look: Look) => boolean;
  /** What is to be said when nothing leads there. */
  readonly held: (look: Look) => string | CliFailure;
  /** Why it stays unknown when nobody waits any more. */
  readonly unfinished: { readonly code: string; readonly text: string };
}

/** Begins the failure of a command whose change is in force. */
export const NOT_REACHED = "The change is made, but not all that follows has worked:";

/**
 * Waits until it is so, with as many running and promoted instances as were planned; the sentence that says so.
 * @throws CliFailure otherwise, with the operations that have failed
 */
export async function awaitDone(
  io: CliIo,
  options: SessionOptions,
  client: ApiClient,
  outcome: Outcome,
  wait: Wait,
): Promise<string> {
  const untilMs = performance.now() + WAIT_TIMEOUT_MS;
  const fail = ({ code, exitCode, message, details }: CliFailure): never => {
    throw new CliFailure(code, exitCode, message, [...outcome.failureLines, ...details]);
  };
  const progress = (line: string): void => {
    if (!options.json) io.err(`${line}\n`);
  };
  let told = "";
  const troubles = new Set<string>();
  let held = 0;
  for (;;) {
    const askedMs = performance.now();
    const look = lookAt(await client.call("status", {}, { timeoutMs: STATUS_TIMEOUT_MS }), wait.resources);
    outcome.observe(look.status, look.found).forEach(progress);
    const done = wait.done(look);
    const missing = done === undefined ? [] : outcome.shortfalls(look.found);
    if (done !== undefined && missing.length === 0) return done;
    if (outcome.keepsFailing) fail(refused("held", "The change is made, but an operation has failed again:"));
    held = (done === undefined ? wait.isPlanned(look) : isChanging(look)) ? 0 : held + 1;
    const mayResolve = missing.length > 0 && missing.every((one) => one.mayResolve);
    if (held >= (mayResolve ? LOOKS_FOR_PROMOTION : LOOKS_HELD)) {
      const verdict = done === undefined ? wait.held(look) : shortfallFailure(missing);
      return typeof verdict === "string" ? verdict : fail(verdict);
    }
    const waits = waitText(look.found) || (mayResolve ? `Waiting for the promotion of ${missing[0]?.resource}` : "");
    if (waits !== told && waits !== "") progress(waits);
    told = waits;
    for (const trouble of failedFences(look.status)) {
      if (!troubles.has(trouble)) progress(trouble);
      troubles.add(trouble);
    }
    if (io.interrupted().aborted || performance.now() > untilMs)
      fail(new CliFailure(wait.unfinished.code, EXIT.unavailable, wait.unfinished.text));
    // A look at a large CIB costs the node time that it needs for the work.
    await new Promise((resolve) => setTimeout(resolve, Math.max(LOOK_EVERY_MS, performance.now() - askedMs)));
  }
}

function shortfallFailure(missing: readonly Shortfall[]): CliFailure {
  const reasons = missing.map(({ resource, text }) => `${text} "systole resource why ${resource}" says why.`);
  return new CliFailure("held", EXIT.failed, NOT_REACHED, reasons);
}

function lookAt(report: StatusReport, resources: readonly string[]): Look {
  const { cib } = report;
  const status = statusOfReport(report);
  let plan: Schedule | undefined;
  const planned = (): Schedule => {
    const nowEpochSeconds = Math.floor(Date.now() / 1000);
    plan ??= schedule(cib, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes: localZone, secretsRemoved: true });
    return plan;
  };
  return { cib, status, found: activitiesOf(status, cib, resources), plan: planned };
}

function activitiesOf(status: ClusterStatus, cib: Element, wanted: readonly string[]): Activities {
  const places = wanted.map((id) => findResource(cib, id));
  const ids = new Set(places.flatMap((place) => ("refused" in place ? [] : primitiveIds(place.element))));
  const found = new Map<string, readonly Activity[]>();
  const collect = (resources: readonly ResourceStatus[]): void => {
    for (const { id, activities, members } of resources) {
      if (ids.has(id)) found.set(id, activities);
      collect(members);
    }
  };
  collect(status.resources);
  return found;
}

/** Whether something is being done with any of it. */
export function isBusy(found: Activities): boolean {
  return [...found.values()].flat().some(({ pending }) => pending !== undefined);
}

/** Whether the cluster starts, stops or promotes some of it, or is about to. */
export function isChanging({ found, plan }: Look): boolean {
  if (isBusy(found)) return true;
  const plans = byPrimitive(plan());
  return [...found.keys()].some((id) => plans.get(id)?.actions.some(({ operation }) => MOVING.includes(operation)));
}

/** The nodes where any of it is, in words. */
export function whereText(found: Activities): string {
  const active = [...found.values()].flat().filter(({ role }) => role !== "Stopped");
  return [...new Set(active.map((one) => one.node))].sort().join(" and ");
}

function waitText(found: Activities): string {
  const pending = [...found].flatMap(([id, activities]) =>
    activities.flatMap((one) => (one.pending === undefined ? [] : [`${id} is ${one.pending} on ${one.node}`])),
  );
  return pending.join(", ");
}
