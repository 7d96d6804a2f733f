// The optional status sections (node attributes, fail counts, failed operations), as data for `--json`.

import { given } from "../../kernel/objects.ts";
import { leadingInteger } from "../../model/values/score.ts";
import type { Cluster } from "../../services/scheduler/mod.ts";
import { attributesOf, type ShownAttribute } from "../status/attributes.ts";
import { isOnline } from "../status/conditions.ts";
import { shownFailures } from "../status/failures.ts";
import { type FailCount, failCountsOf, recordedNodes } from "../status/history.ts";

/** A failed operation, with the history's own texts. */
export interface ShownFailure {
  readonly operationKey: string;
  readonly node: string;
  readonly result: number;
  readonly status: number;
  readonly callId?: string;
  readonly exitReason?: string;
  /** Epoch seconds. */
  readonly lastChange?: number;
  readonly queueTimeMs?: string;
  readonly execTimeMs?: string;
}

interface OfNode<Entry> {
  readonly node: string;
  readonly entries: readonly Entry[];
}

/** Sections that were not requested are undefined. */
export interface Details {
  readonly nodeAttributes?: readonly OfNode<ShownAttribute>[];
  /** Undefined also when there is no status. */
  readonly failCounts?: readonly OfNode<FailCount>[];
  readonly failures?: readonly ShownFailure[];
}

export interface DetailOptions {
  readonly attributes: boolean;
  readonly failCounts: boolean;
}

export function detailsOf(cluster: Cluster, options: DetailOptions): Details {
  return given({
    nodeAttributes: options.attributes ? shownAttributes(cluster) : undefined,
    failCounts: options.failCounts ? shownFailCounts(cluster) : undefined,
    failures: options.failCounts ? failedOperations(cluster) : undefined,
  });
}

function shownAttributes(cluster: Cluster): OfNode<ShownAttribute>[] {
  const all = cluster.nodes.map((node) => ({ node: node.name, entries: attributesOf(cluster, node) }));
  return all.filter(({ entries }) => entries.length > 0);
}

/** The online nodes, in the order of the status section. */
function shownFailCounts(cluster: Cluster): OfNode<FailCount>[] | undefined {
  const online = recordedNodes(cluster).filter(isOnline);
  if (online.length === 0) return undefined;
  return online.map((node) => ({ node: node.name, entries: failCountsOf(cluster, node) }));
}

function failedOperations(cluster: Cluster): ShownFailure[] {
  return shownFailures(cluster).map(({ key, node, entry: { result, status, element } }) => {
    const text = (name: string) => element.attributes[name] || undefined;
    const recorded = given({
      callId: text("call-id"),
      exitReason: text("exit-reason"),
      lastChange: leadingInteger(text("last-rc-change") ?? ""),
      queueTimeMs: text("queue-time"),
      execTimeMs: text("exec-time"),
    });
    return { operationKey: key, node: node.name, result, status, ...recorded };
  });
}
