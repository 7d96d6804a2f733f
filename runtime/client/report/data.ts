// The redacted data of a report, from a running node or from the disk of a stopped one.

import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibChange, PastChange } from "../../kernel/messages.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { NodeReportFile } from "../../protocol/peer/node-report.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { NodeFinding } from "../diagnostics/doctor.ts";

/** The number of recent changes that are shown with their diff. */
const DETAILED_CHANGES = 20;

/** A configuration change with its diff, if that is known. */
export interface DescribedChange extends Omit<PastChange, "patch"> {
  readonly diff?: { readonly before: Element; readonly changes: readonly CibChange[] };
}

export interface ReportData {
  readonly cluster: string;
  readonly takenEpochMs: number;
  readonly cib: Element;
  /** Absent if no node is running. */
  readonly status?: StatusReport;
  /** Oldest first. */
  readonly history: readonly DescribedChange[];
  readonly events: readonly ClusterEvent[];
  readonly findings: readonly NodeFinding[];
  readonly nodes: readonly { readonly node: string; readonly files: readonly NodeReportFile[] }[];
  /** Nodes that did not respond. */
  readonly silent: readonly string[];
}

export interface ReportTime {
  readonly sinceEpochMs: number;
  readonly untilEpochMs: number;
}

/** Adds the diffs of the most recent changes. `documentAt` returns the configuration after a change. */
export async function describeHistory(
  changes: readonly Omit<PastChange, "patch">[],
  documentAt: (number: number) => Promise<Element | undefined>,
): Promise<DescribedChange[]> {
  const described: DescribedChange[] = changes.slice(0, -DETAILED_CHANGES);
  let before: Element | undefined;
  for (const change of changes.slice(-DETAILED_CHANGES)) {
    before ??= await documentAt(change.number - 1);
    const after = await documentAt(change.number);
    const [was, is] = [before, after].map((document) => childNamed(document, "configuration"));
    const known = was !== undefined && is !== undefined;
    described.push(known ? { ...change, diff: { before: was, changes: diffElements(was, is) } } : change);
    before = after;
  }
  return described;
}
