// The optional status sections (node attributes, fail counts, failed operations), as data and in crm_simulate's format.

import { given } from "../../kernel/objects.ts";
import { leadingInteger } from "../../model/values/score.ts";
import type { Cluster } from "../../services/scheduler/mod.ts";
import { attributesOf, attributeText, type ShownAttribute } from "../status/attributes.ts";
import { shownFailures } from "../status/failures.ts";
import { failCountsOf, recordedNodes } from "../status/history.ts";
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

export function detailsOf(cluster: Cluster, options: DetailOptions): Details {
  const failCounts = options.failCounts ? shownFailCounts(cluster) : undefined;
  return {
    ...(options.attributes ? { nodeAttributes: shownAttributes(cluster) } : {}),
    ...given({ failCounts }),
    ...(options.failCounts ? { failures: failedOperations(cluster) } : {}),
  };
}

function shownAttributes(cluster: Cluster): OfNode<ShownAttribute>[] {
  const all = cluster.nodes.map((node) => ({ node: node.name, entries: attributesOf(cluster, node) }));
  return all.filter(({ entries }) => entries.length > 0);
}

/** The online nodes, in the order of the status section. */
function shownFailCounts(cluster: Cluster): OfNode<ShownFailCount>[] | undefined {
  const online = recordedNodes(cluster).filter(({ presence }) => presence === "online");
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
