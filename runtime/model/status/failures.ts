// Builds the failures of the status from the fail counts and the records of retries.

import type { QuorumState } from "../../kernel/messages.ts";
import { given, groupBy } from "../../kernel/objects.ts";
import { FEATURES } from "../../kernel/release.ts";
import { baseId } from "../cib/resources.ts";
import { parseRetry, RETRY_PREFIX, retryEpochMs } from "../records/retries.ts";
import { INFINITY, leadingInteger, parseScore } from "../values/score.ts";
import type { Configured } from "./configured.ts";
import type { ResourceOnNode } from "./history.ts";
import type { NodeFacts } from "./nodes.ts";
import type { Failure, Retry } from "./schema.ts";

const FAIL_COUNT = /^fail-count-(.+?)(?:#(.+)_(\d+))?$/;
/** A failure is past this long after the recovery, unless it still costs its resource a node. */
const PAST_AFTER_MS = 10 * 60_000;

export function failuresOf(
  nodes: readonly NodeFacts[],
  histories: readonly ResourceOnNode[],
  configured: Configured,
  quorumState: QuorumState | undefined,
  epochMs: number,
): Failure[] {
  const coordinator = quorumState?.view.members.find(({ id }) => id === quorumState.coordinator);
  const hasRetries = coordinator === undefined || coordinator.featureLevel >= FEATURES.retries;
  const excluded = new Set(histories.filter(({ isExcluded }) => isExcluded).map(({ id, node }) => `${id} ${node}`));
  const byResource = groupBy(histories, ({ id }) => id);
  const isPast = (failure: Failure): boolean => {
    const { resource, node, retry, lastFailureEpochSeconds: last } = failure;
    const costsNode = retry ? retry.state !== "standby" : isBan(failure) || excluded.has(`${resource} ${node}`);
    if (costsNode || last === undefined) return false;
    return epochMs - recoveryEpochMs(last * 1_000, byResource.get(resource) ?? []) >= PAST_AFTER_MS;
  };

  return nodes
    .flatMap((node) => failuresOn(node, configured, hasRetries && node.state === "online"))
    .map((failure) => (isPast(failure) ? { ...failure, isPast: true } : failure));
}

/**
 * When the resource was back after a failure: at the end of its start or promotion. The history has only the last of
 * these, so one that began after the failure was past is taken for a later move or restart, which renews no warning.
 */
function recoveryEpochMs(failedEpochMs: number, histories: readonly ResourceOnNode[]): number {
  const ends = histories.flatMap(({ activation }) =>
    activation !== undefined && activation.beginEpochMs < failedEpochMs + PAST_AFTER_MS ? activation.endEpochMs : [],
  );
  return Math.max(failedEpochMs, ...ends);
}

export function isBan({ count, threshold = 0 }: Failure): boolean {
  return count >= INFINITY || (threshold > 0 && count >= threshold);
}

/** Sums the fail counts of each resource's operations, and adds its retry. */
function failuresOn({ name: node, attributes }: NodeFacts, configured: Configured, hasRetries: boolean): Failure[] {
  const found = new Map<string, Failure>();
  for (const [name, value] of attributes) {
    const [, resource, operation] = FAIL_COUNT.exec(name) ?? [];
    const added = parseScore(value) ?? 0;
    if (resource === undefined || added === 0) continue;

    const before = found.get(resource);
    const threshold = configured.primitives.get(baseId(resource))?.migrationThreshold ?? INFINITY;
    const last = Math.max(
      before?.lastFailureEpochSeconds ?? 0,
      leadingInteger(attributes.get(name.replace("fail-count-", "last-failure-")) ?? "") ?? 0,
    );
    found.set(resource, {
      resource,
      node,
      count: Math.min(INFINITY, (before?.count ?? 0) + added),
      ...(threshold >= INFINITY ? {} : { threshold }),
      ...given({ operation: added >= INFINITY ? operation : before?.operation }),
      ...(last === 0 ? {} : { lastFailureEpochSeconds: last }),
    });
  }

  for (const [name, value] of hasRetries ? attributes : []) {
    const retry = name.startsWith(RETRY_PREFIX) ? retryOf(value) : undefined;
    const resource = name.slice(RETRY_PREFIX.length);
    if (retry !== undefined) found.set(resource, { resource, node, count: 0, ...found.get(resource), retry });
  }
  return [...found.values()];
}

function retryOf(value: string): Retry | undefined {
  const record = parseRetry(value);
  if (record === undefined || record.state === "off" || record.state === "recovered") return undefined;

  const { state, attempts } = record;
  return { state, attempts, ...(state === "scheduled" && { nextEpochMs: retryEpochMs(record) }) };
}
