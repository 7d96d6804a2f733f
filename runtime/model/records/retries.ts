// The record of the retries of a resource that a failure has banned from a node. It is a transient node attribute
// beside the fail count, so every node can show it, and a new coordinator continues from it. Only the coordinator
// writes it (services/controller/planning/retries.ts).

import { backoff } from "../../kernel/backoff.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { OCF } from "../cib/ocf-codes.ts";
import { findNodeState, nodeStates } from "../cib/status-section.ts";
import { entriesOf, historiesOf } from "../history/entries.ts";
import { parseScore } from "../values/score.ts";

export const RETRY_PREFIX = "systole-retry-";

/** The backoff of restarts and retries begins with this delay. */
export const BACKOFF_FIRST_MS = 250;
/** The backoff starts over after this time without a failure. */
export const BACKOFF_RESET_MS = 120_000;
/** A retry follows a failure that has already cost a node, so it skips the steps of the backoff below 8 seconds. */
const SKIPPED_STEPS = 5;
export const MAX_RETRY_DELAY_MS = 300_000;

/**
 * - `scheduled`: the delay is running.
 * - `held`: the delay is over, but the resource would not start there, or only by interrupting another.
 * - `standby`: the resource runs on another node.
 * - `running`: the failure is cleared, and the start has not succeeded yet.
 * - `recovered`: the start has succeeded. The record stays until the backoff starts over.
 * - `off`: a rule forbids the retry.
 */
const STATES = ["scheduled", "held", "standby", "running", "recovered", "off"] as const;

export interface RetryRecord {
  readonly state: (typeof STATES)[number];
  /** The retries so far. */
  readonly attempts: number;
  /** When the ban, the attempt or the recovery began. */
  readonly sinceEpochMs: number;
  /** Since when the preflight check fails on the node. 0 if it does not. */
  readonly unreadyEpochMs: number;
}

/** `resource` is the id of the history. */
export function retryAttribute(resource: string): string {
  return RETRY_PREFIX + resource;
}

export function formatRetry({ state, attempts, sinceEpochMs, unreadyEpochMs }: RetryRecord): string {
  return `${state} ${attempts} ${Math.floor(sinceEpochMs)} ${Math.floor(unreadyEpochMs)}`;
}

export function parseRetry(value: string | undefined): RetryRecord | undefined {
  const [, word, attempts, since, unready] = /^(\w+) (\d{1,9}) (\d{1,15}) (\d{1,15})$/.exec(value ?? "") ?? [];
  const state = STATES.find((known) => known === word);
  return state && { state, attempts: Number(attempts), sinceEpochMs: Number(since), unreadyEpochMs: Number(unready) };
}

const recordsIn = memoize((attributes: Element): ReadonlyMap<string, RetryRecord> => {
  const records = new Map<string, RetryRecord>();
  for (const pair of attributes.children.flatMap(({ children }) => children)) {
    const { name = "", value } = pair.attributes;
    const record = name.startsWith(RETRY_PREFIX) ? parseRetry(value) : undefined;
    if (record !== undefined) records.set(name.slice(RETRY_PREFIX.length), record);
  }
  return records;
});

/** The records of a node, by resource. */
function retriesIn(nodeState: Element | undefined): ReadonlyMap<string, RetryRecord> {
  const attributes = childNamed(nodeState, "transient_attributes");
  return attributes === undefined ? new Map() : recordsIn(attributes);
}

/** The record on the node of that name. */
function retryOn(cib: Element, node: string, resource: string): RetryRecord | undefined {
  return retriesIn(findNodeState(cib, node)).get(resource);
}

export function retryDelayMs(attempts: number): number {
  return backoff(SKIPPED_STEPS + attempts, BACKOFF_FIRST_MS, MAX_RETRY_DELAY_MS);
}

export function retryEpochMs({ sinceEpochMs, attempts }: RetryRecord): number {
  return sinceEpochMs + retryDelayMs(attempts);
}

/** Whether the longest delay has passed. The ban of a standby is then lifted, if that moves nothing. */
export function isOld({ sinceEpochMs }: RetryRecord, epochMs: number): boolean {
  return epochMs >= sinceEpochMs + MAX_RETRY_DELAY_MS;
}

/** The resources that run elsewhere, and whose ban from this node a failover would lift. */
export function bannedStandbys(nodeState: Element): string[] {
  return [...retriesIn(nodeState)].filter(([, { state }]) => state === "standby").map(([resource]) => resource);
}

/** Whether a failover would retry a start that has failed on that node so lately that its cause may still be there. */
export function hasFailedLately(cib: Element, node: string, resource: string, epochMs: number): boolean {
  const record = retryOn(cib, node, resource);
  return record?.state === "standby" && !isOld(record, epochMs);
}

export function hasRunningRetry(cib: Element): boolean {
  return nodeStates(cib).some((node) => [...retriesIn(node).values()].some(({ state }) => state === "running"));
}

/** Whether an attempt is under way. That lasts until its start has succeeded, or until the stop after its failure. */
export function isRetrying(cib: Element, node: string | undefined, resource: string | undefined): boolean {
  return node !== undefined && resource !== undefined && retryOn(cib, node, resource)?.state === "running";
}

/**
 * Whether the instance is between attempts of a promotion that keeps failing. That is so from the second failure in a
 * row, or from the first after a retry, until a promotion succeeds or the backoff starts over. `failsNow`: a further
 * failure is about to be recorded.
 */
export function isRetryingPromotion(cib: Element, node: string, resource: string, epochMs: number, failsNow: boolean) {
  const state = findNodeState(cib, node);
  const read = (prefix: string) =>
    literalValue(childNamed(state, "transient_attributes"), "instance_attributes", `${prefix}-${resource}#promote_0`);
  const isRecent = Math.abs(epochMs - Number(read("last-failure")) * 1_000) <= BACKOFF_RESET_MS;
  const followsRetry = retriesIn(state).has(resource);
  if (failsNow) return isRecent || followsRetry;
  if (!isRecent || state === undefined) return false;

  const history = historiesOf(state).find(({ attributes }) => attributes["id"] === resource);
  const isPromoted =
    history !== undefined &&
    entriesOf(history).some(({ operation, result }) => operation === "promote" && result === OCF.ok);
  return !isPromoted && (followsRetry || (parseScore(read("fail-count") ?? "0") ?? 0) > 1);
}

/** Whether a failure of this operation repeats one that was reported, and so needs no alert or incident of its own. */
export function repeatsFailure(cib: Element, node: string, resource: string, operation: string): boolean {
  return (operation === "start" || operation === "promote") && retryOn(cib, node, resource) !== undefined;
}
