// The redacted data of a report, from a running node or from the disk of a stopped one.

import type { NodeFinding } from "../../client/diagnostics/doctor.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { PastChange } from "../../kernel/messages.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { NodeReportFile } from "../../protocol/peer/node-report.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import { describeChanges } from "../render/changes.ts";
import type { RenderOptions } from "../render/text.ts";

/** The number of recent changes that are shown with their diff. */
const DETAILED_CHANGES = 20;

/** Rendering options for files. */
export const PLAIN: RenderOptions = { width: 120, colour: false, unicode: false };

/** A configuration change with its rendered diff. */
export interface DescribedChange extends Omit<PastChange, "patch"> {
  readonly diff: readonly string[];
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
  const described: DescribedChange[] = changes.slice(0, -DETAILED_CHANGES).map((change) => ({ ...change, diff: [] }));
  let before: Element | undefined;
  for (const change of changes.slice(-DETAILED_CHANGES)) {
    before ??= await documentAt(change.number - 1);
    const after = await documentAt(change.number);
    const [was, is] = [before, after].map((document) => childNamed(document, "configuration"));
    const known = was !== undefined && is !== undefined;
    described.push({ ...change, diff: known ? describeChanges(diffElements(was, is), was, PLAIN).lines : [] });
    before = after;
  }
  return described;
}
