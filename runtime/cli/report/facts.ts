// What a report is made of, whether a node tells it or the disk of one that is down. Nothing in it has a secret.

import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { PastChange } from "../../kernel/messages.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { AccountFile } from "../../protocol/peer/node-report.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { Located } from "../commands/doctor/handlers.ts";
import { describeChanges } from "../render/changes.ts";
import type { RenderOptions } from "../render/text.ts";

/** Of so many changes, the report says what they did. */
const DETAILED_CHANGES = 20;

/** For files, not for this terminal. */
export const PLAIN: RenderOptions = { width: 120, colour: false, unicode: false };

/** A change of the configuration, and what it did, in lines. */
export interface ToldChange extends Omit<PastChange, "patch"> {
  readonly did: readonly string[];
}

/** See the head of the file. */
export interface ReportFacts {
  readonly cluster: string;
  readonly takenEpochMs: number;
  readonly cib: Element;
  /** Absent where no node runs. */
  readonly status?: StatusReport;
  /** Oldest first. */
  readonly history: readonly ToldChange[];
  readonly events: readonly ClusterEvent[];
  readonly findings: readonly Located[];
  readonly nodes: readonly { readonly node: string; readonly files: readonly AccountFile[] }[];
  /** Nodes that say nothing in it. */
  readonly silent: readonly string[];
}

/** The time that a report is about. */
export interface ReportTime {
  readonly sinceEpochMs: number;
  readonly untilEpochMs: number;
}

/** Says of the last changes what they did. `documentAt`: the configuration after the change of that number. */
export async function toldChanges(
  changes: readonly Omit<PastChange, "patch">[],
  documentAt: (number: number) => Promise<Element | undefined>,
): Promise<ToldChange[]> {
  const told: ToldChange[] = changes.slice(0, -DETAILED_CHANGES).map((change) => ({ ...change, did: [] }));
  let before: Element | undefined;
  for (const change of changes.slice(-DETAILED_CHANGES)) {
    before ??= await documentAt(change.number - 1);
    const after = await documentAt(change.number);
    const [was, is] = [before, after].map((document) => childNamed(document, "configuration"));
    const known = was !== undefined && is !== undefined;
    told.push({ ...change, did: known ? describeChanges(diffElements(was, is), was, PLAIN).lines : [] });
    before = after;
  }
  return told;
}
