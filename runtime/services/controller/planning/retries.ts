// Tries a failed start again, by clearing the failure that bans the resource from its node. The scheduler then plans as
// after any cleanup. bans.ts decides which bans may be lifted, this file when, and retry-trials.ts whether that helps
// and is harmless. docs/reference/failure-rules.md has the rules.
//
// The schedule is kept in the status section (model/records/retries.ts), so it survives a change of coordinator.

import { applyEdits } from "../../../kernel/cib/edits.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import {
  BACKOFF_RESET_MS,
  formatRetry,
  isOld,
  isRetrying,
  isRetryingPromotion,
  MAX_RETRY_DELAY_MS,
  parseRetry,
  type RetryRecord,
  retryAttribute,
  retryDelayMs,
  retryEpochMs,
} from "../../../model/records/retries.ts";
import { attributeEdit, transientAttribute } from "../../attributes/edits.ts";
import type { ClusterEvent } from "../../messages.ts";
import type { TransitionGraph } from "../../transition.ts";
import { type ControllerContext, executorNodes } from "../effects.ts";
import { withKeptServicesProbed } from "../maintenance/kept-services.ts";
import { isHealthyOn } from "../status/history.ts";
import { type Ban, banOf, liftingEdits, suspectsOn } from "./bans.ts";
import { runsNowhere } from "./corrections.ts";
import { type DueBan, RetryTrials } from "./retry-trials.ts";

/**
 * A storage array can boot for ten minutes after a power cut. If a disk appears much later, somebody may be restoring
 * it.
 */
const LATE_DISK_MS = 15 * 60_000;

/**
 * An attempt needs several plans. With more bans than this, a delay begins at a multiple of half its length, so that
 * many attempts share them.
 */
const MAX_SINGLE_RETRIES = 16;

/** The events of an attempt that fails. */
const FAILED_ATTEMPT: ReadonlySet<string> = new Set([
  "start",
  "start-failed",
  "promote",
  "promote-failed",
  "demote",
  "demote-done",
  "stop",
  "stop-done",
]);

interface Progress {
  /** The number of the last plan. */
  readonly plan: number;
  readonly running: TransitionGraph | undefined;
  readonly isIdle: boolean;
}

type Place = Pick<Ban, "node" | "resource">;

export class Retries {
  deadlineMs: number | undefined;
  #seen: { readonly cib: Element; readonly progress: string } | undefined;
  /** Identifies the last search. Another one follows only after a new plan, or for other bans. */
  #searched = "";
  #trials: RetryTrials | undefined;

  clear(): void {
    this.deadlineMs = undefined;
    this.#seen = undefined;
    this.#searched = "";
    this.#trials = undefined;
  }

  /** Updates the records, and begins a search if bans are due. Call it when no plan is due. */
  reconcile(context: ControllerContext, { plan, running, isIdle }: Progress): void {
    const { writer, nowMs, epochMs } = context;
    const progress = `${plan} ${isIdle}`;
    const isDue = this.deadlineMs !== undefined && this.deadlineMs <= nowMs;
    if (!isDue && writer.working === this.#seen?.cib && progress === this.#seen.progress) return;

    this.deadlineMs = undefined;
    const due: DueBan[] = [];
    const places = context.runsServices ? placesOf(context, isIdle) : [];
    const isBatched = places.length > MAX_SINGLE_RETRIES;
    for (const place of places) {
      const ban = banOf(place, context);
      const before = recordOf(place, context);
      const record = ban ? whileBanned(ban, before, isBatched, context) : afterBan(place, before, isIdle, context);
      writeRecord(place, record, context);
      if (record === undefined) continue;

      for (const atEpochMs of timersOf(record))
        if (atEpochMs > epochMs) this.deadlineMs = earliest(this.deadlineMs, nowMs + Math.ceil(atEpochMs - epochMs));
      if (ban !== undefined) due.push(...dueBan(ban, record, { plan, running, isIdle }, context));
    }
    this.#seen = { cib: writer.working, progress };

    const search = [progress, ...due.map(({ node, resource, isSpare }) => `${node.id} ${resource} ${isSpare}`)].join();
    if (search !== this.#searched) this.#trials = new RetryTrials(due, writer.working, running);
    this.#searched = search;
  }

  /** The CIB for which a plan is to be made and given to `judge`, if any. */
  nextTrial(context: ControllerContext): Element | undefined {
    const bans = this.#trials?.next;
    if (bans === undefined) return undefined;

    const cib = withKeptServicesProbed(context);
    const edits = bans.flatMap((ban) => liftingEdits(cib, ban));
    const edited = applyEdits(cib, edits);
    return edited.ok ? edited.cib : undefined;
  }

  /** Ends the search, because a trial is stale. */
  abandon(): void {
    this.#trials = undefined;
  }

  judge(trial: TransitionGraph, context: ControllerContext): void {
    const { retried = [], spare = [] } = this.#trials?.judge(trial) ?? {};
    const [first] = [...retried, ...spare];
    if (first === undefined) return;

    this.#trials = undefined;
    for (const ban of spare) restoreStandby(ban, context);
    for (const ban of retried) retry(ban, context);
    context.replan(`the ban of ${first.resource} from ${first.node.name} was lifted`);
  }
}

/** Whether an operation's event is left out of the history, which retries would flood. `cib` lacks its result. */
export function isOfFailedRetry(
  { code, node, resource }: Pick<ClusterEvent, "code" | "node" | "resource">,
  cib: Element,
  epochMs: number,
): boolean {
  if (node === undefined || resource === undefined) return false;
  if (FAILED_ATTEMPT.has(code) && isRetrying(cib, node, resource)) return true;

  // An attempt to promote includes a start that succeeds.
  const isStep = FAILED_ATTEMPT.has(code) || code === "start-done";
  return isStep && isRetryingPromotion(cib, node, resource, epochMs, code === "promote-failed");
}

function placesOf(context: ControllerContext, isIdle: boolean) {
  return executorNodes(context)
    .filter(({ id }) => context.incarnationOf(id) !== undefined)
    .flatMap((node) => suspectsOn(node, isIdle, context));
}

function recordOf({ node, resource }: Place, { writer }: ControllerContext): RetryRecord | undefined {
  return parseRetry(transientAttribute(writer.working, `${node.id}`, retryAttribute(resource)));
}

function writeRecord({ node, resource }: Place, record: RetryRecord | undefined, { writer }: ControllerContext): void {
  const [id, name, value] = [`${node.id}`, retryAttribute(resource), record && formatRetry(record)];
  if (value === transientAttribute(writer.working, id, name)) return;

  const edit = attributeEdit(writer.working, id, name, value ?? null);
  if (edit !== undefined) writer.write([edit]);
}

/** The record of a ban. A ban that has never been eligible for a retry has none. */
function whileBanned(
  ban: Ban,
  before: RetryRecord | undefined,
  isBatched: boolean,
  context: ControllerContext,
): RetryRecord | undefined {
  if (before === undefined && !ban.mayRetry) return undefined;

  const nowEpochMs = Math.floor(context.epochMs);
  const isNew = before === undefined || before.state === "running" || before.state === "recovered";
  const attempts = before?.attempts ?? 0;
  const stepMs = isBatched ? retryDelayMs(attempts) / 2 : 1;
  // The minimum keeps a clock that was set back from lengthening the delay.
  const sinceEpochMs = isNew ? nowEpochMs - (nowEpochMs % stepMs) : Math.min(before.sinceEpochMs, nowEpochMs);
  const unreadyEpochMs = before?.unreadyEpochMs || (ban.preflight === "not-ready" ? nowEpochMs : 0);
  const record = { attempts, sinceEpochMs, unreadyEpochMs };

  const isDiskOverdue = ban.isMount && unreadyEpochMs > 0 && nowEpochMs - unreadyEpochMs >= LATE_DISK_MS;
  if (!ban.mayRetry || isDiskOverdue) return { ...record, state: "off" };

  // A preflight that begins to pass ends the delay, however long it was.
  const hasPassed = unreadyEpochMs > 0 && ban.preflight === "ready";
  const timed = hasPassed ? { ...record, sinceEpochMs: nowEpochMs - MAX_RETRY_DELAY_MS, unreadyEpochMs: 0 } : record;
  // The backoff starts over, so that it cannot delay a failover to this node.
  if (!ban.isCloned && !runsNowhere(context.writer.working, ban.resource))
    return { ...timed, state: "standby", attempts: 0 };

  const scheduled = { ...timed, state: "scheduled" } as const;
  return retryEpochMs(scheduled) > nowEpochMs ? scheduled : { ...timed, state: "held" };
}

/** The record of a resource without a ban. It follows the attempt, and then lasts until the backoff starts over. */
function afterBan(
  { node, resource }: Place,
  before: RetryRecord | undefined,
  isIdle: boolean,
  { writer, epochMs }: ControllerContext,
): RetryRecord | undefined {
  if (before?.state === "recovered")
    return Math.abs(epochMs - before.sinceEpochMs) < BACKOFF_RESET_MS ? before : undefined;
  if (before?.state !== "running") return undefined;

  if (isHealthyOn(writer.working, `${node.id}`, resource))
    return { ...before, state: "recovered", sinceEpochMs: Math.floor(epochMs), unreadyEpochMs: 0 };
  return isIdle ? undefined : before;
}

/** The times at which a record may call for something. */
function timersOf(record: RetryRecord): number[] {
  const { state, sinceEpochMs, unreadyEpochMs } = record;
  if (state === "recovered") return [sinceEpochMs + BACKOFF_RESET_MS];
  if (state === "running" || state === "off") return [];
  return [retryEpochMs(record), sinceEpochMs + MAX_RETRY_DELAY_MS, unreadyEpochMs + LATE_DISK_MS];
}

/**
 * The ban, if a trial is to decide on it now. A standby is needed at once if the running transition takes its resource
 * away. Otherwise its ban is spare after the longest delay, unless its preflight fails.
 */
function dueBan(ban: Ban, record: RetryRecord, { running, isIdle }: Progress, context: ControllerContext): DueBan[] {
  if (record.state !== "held" && record.state !== "standby") return [];

  const mayBeSpare = isIdle && isOld(record, context.epochMs) && ban.preflight !== "not-ready";
  const isSpare = mayBeSpare && !runsNowhere(context.writer.working, ban.resource);
  const isLeaving =
    context.epochMs >= retryEpochMs(record) &&
    running?.synapses.some(({ action }) => action.operationKey === `${ban.resource}_stop_0`) === true;
  return record.state === "held" || isSpare || isLeaving ? [{ ...ban, isSpare }] : [];
}

function lift(ban: Ban, context: ControllerContext): void {
  if (ban.isOfProbe) context.send(ban.node.id, { type: "history-clear", resource: ban.resource });
  context.writer.write(liftingEdits(context.writer.working, ban));
}

function restoreStandby(ban: Ban, context: ControllerContext): void {
  lift(ban, context);
  const [resource, node] = [ban.resource, ban.node.name];
  const text = `Cleared the failures of ${resource} on ${node}, so that it can fail over to that node again`;
  context.report({ kind: "note", code: "ban-lifted", text, severity: "info", resource, node });
}

function retry(ban: Ban, context: ControllerContext): void {
  const { attempts = 0, unreadyEpochMs = 0 } = recordOf(ban, context) ?? {};
  lift(ban, context);
  const record = { state: "running", attempts: attempts + 1, sinceEpochMs: context.epochMs, unreadyEpochMs } as const;
  writeRecord(ban, record, context);
  if (attempts > 0) return;

  const [resource, node] = [ban.resource, ban.node.name];
  const text = `Retrying the start of ${resource} on ${node}. Failed attempts show only in the status`;
  context.report({ kind: "note", code: "retrying", text, severity: "info", resource, node });
}
