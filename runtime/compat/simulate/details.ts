// The optional status sections (node attributes, fail counts, failed operations), as data and in crm_simulate's format.

import { childNamed, childrenNamed } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { failureCount } from "../../services/scheduler/action/fail-counts.ts";
import { parseOperationKey } from "../../services/scheduler/state/operation-key.ts";
import type { Cluster } from "../../services/scheduler/state/state.ts";
import { findResource } from "../../services/scheduler/state/tree.ts";
import { maskedProbe } from "../../services/scheduler/unpack/history-result.ts";
import { attributesOf, attributeText, type ShownAttribute } from "../status/attributes.ts";
import { clockText } from "../status/results.ts";
import { Lines } from "./lines.ts";
import { exitText, statusText } from "./result-text.ts";

export interface ShownFailCount {
  readonly resource: string;
  readonly failCount: number;
  readonly migrationThreshold: number;
  /** Epoch seconds; 0 when not recorded. */
  readonly lastFailure: number;
}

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
  readonly failCounts?: readonly OfNode<ShownFailCount>[];
  readonly failures?: readonly ShownFailure[];
}

export interface DetailOptions {
  readonly attributes: boolean;
  readonly failCounts: boolean;
}

/** The cluster must be unpacked, but not yet scheduled. */
export function detailsOf(cluster: Cluster, options: DetailOptions): Details {
  const failCounts = options.failCounts ? shownFailCounts(cluster) : undefined;
  return {
    ...(options.attributes ? { nodeAttributes: shownAttributes(cluster) } : {}),
    ...given({ failCounts }),
    ...(options.failCounts ? { failures: shownFailures(cluster) } : {}),
  };
}

function shownAttributes(cluster: Cluster): OfNode<ShownAttribute>[] {
  const all = cluster.sortedNodes.map((node) => ({ node: node.name, entries: attributesOf(cluster, node) }));
  return all.filter(({ entries }) => entries.length > 0);
}

function shownFailCounts(cluster: Cluster): OfNode<ShownFailCount>[] | undefined {
  const status = childNamed(cluster.cib, "status");
  const shown: OfNode<ShownFailCount>[] = [];
  for (const state of childrenNamed(status, "node_state")) {
    const node = cluster.nodeById.get(state.attributes["id"] ?? "");
    if (!node?.online) continue;
    const history = childrenNamed(childNamed(childNamed(state, "lrm"), "lrm_resources"), "lrm_resource");
    const entries: ShownFailCount[] = [];
    for (const { attributes } of history) {
      const { id } = attributes;
      const resource = id === undefined ? undefined : findResource(cluster, id);
      if (id === undefined || resource === undefined) continue;
      const { count, lastFailure } = failureCount(cluster, resource, node);
      if (count <= 0) continue;
      entries.push({ resource: id, failCount: count, migrationThreshold: resource.banAfterFailures, lastFailure });
    }
    shown.push({ node: node.name, entries });
  }
  return shown.length === 0 ? undefined : shown;
}

function shownFailures(cluster: Cluster): ShownFailure[] {
  const shown: ShownFailure[] = [];
  for (const { node, key, operation } of cluster.failed) {
    if (maskedProbe(operation) || parseOperationKey(key) === undefined) continue;
    const { attributes } = operation.element;
    const text = (name: string) => (attributes[name] === "" ? undefined : attributes[name]);
    const [callId, exitReason] = [text("call-id"), text("exit-reason")];
    const [queueTimeMs, execTimeMs] = [text("queue-time"), text("exec-time")];
    shown.push({
      operationKey: key,
      node: node.name,
      result: operation.result ?? 0,
      status: operation.status ?? 0,
      ...given({ callId, exitReason, lastChange: operation.changedAt, queueTimeMs, execTimeMs }),
    });
  }
  return shown;
}

export function detailLines(details: Details): string[] {
  const out = new Lines();
  const { nodeAttributes = [], failCounts, failures = [] } = details;
  if (nodeAttributes.length > 0) {
    out.gap();
    out.list("Node Attributes", () => {
      for (const { node, entries } of nodeAttributes) {
        out.list(`Node: ${node}`, () => {
          for (const entry of entries) out.item(attributeText(entry));
        });
      }
    });
  }
  if (failCounts !== undefined) {
    out.gap();
    out.list("Migration Summary", () => {
      for (const { node, entries } of failCounts) {
        if (entries.length === 0) continue;
        out.list(`Node: ${node}`, () => {
          for (const entry of entries) out.item(failCountText(entry));
        });
      }
    });
  }
  if (failures.length > 0) {
    out.gap();
    out.list("Failed Resource Actions", () => {
      for (const failure of failures) out.item(failureText(failure));
    });
  }
  return out.lines;
}

function failCountText({ resource, failCount, migrationThreshold, lastFailure }: ShownFailCount): string {
  const when = lastFailure > 0 ? ` last-failure='${clockText(lastFailure)}'` : "";
  return `${resource}: migration-threshold=${migrationThreshold} fail-count=${failCount}${when}`;
}

function failureText(failure: ShownFailure): string {
  const { operationKey, node, result, status, callId, exitReason, lastChange, queueTimeMs, execTimeMs } = failure;
  return [
    `${operationKey} on ${node} '${exitText(result)}' (${result}): call=${callId ?? "unknown"}`,
    `status='${statusText(status)}'`,
    ...(exitReason === undefined ? [] : [`exitreason='${exitReason}'`]),
    ...(lastChange === undefined ? [] : [`last-rc-change='${clockText(lastChange)}'`]),
    ...(queueTimeMs === undefined ? [] : [`queued=${queueTimeMs}ms`]),
    ...(execTimeMs === undefined ? [] : [`exec=${execTimeMs}ms`]),
  ].join(", ");
}
