// Implements `systole explain` and `resource why`: reads a CIB, runs the scheduler with explanations, and prints the
// report.

import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { explanationLines, reportOn } from "../../client/explain.ts";
import { queryReport } from "../../client/session.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { makePatchset } from "../../kernel/cib/patchset.ts";
import type { Patchset } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { executionDate } from "../../model/cib/moment.ts";
import { findAnyNode } from "../../model/edits/plan.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { parseInstant } from "../../model/values/iso8601.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { localZone } from "../../os/time-zone.ts";
import type {
  ActionExplanation,
  ChangeReport,
  Effect,
  ExplainReport,
  InstanceReport,
  NodeReport,
  NodeView,
  ReportLine,
  SmallestChange,
} from "../../services/scheduler/mod.ts";
import { readCibFile, refuseInvalid } from "../cib-file.ts";
import { type CliIo, renderOptions } from "../io.ts";
import { wrap } from "../render/text.ts";
import { type SessionOptions, withClient } from "../session.ts";

export interface ExplainOptions extends SessionOptions {
  readonly live?: true;
  readonly resource?: string;
  readonly node?: string;
  readonly setDatetime?: string;
}

/** What is explained: a CIB and, for a running cluster, its status. */
interface Subject {
  readonly cib: Element;
  readonly status?: ClusterStatus;
}

export async function readLive(io: CliIo, options: SessionOptions): Promise<Required<Subject>> {
  const report = await withClient(io, options, queryReport);
  return { cib: report.cib, status: statusOfReport(report) };
}

async function readSubject(io: CliIo, file: string | undefined, options: ExplainOptions): Promise<Subject> {
  if (options.live) {
    if (file === undefined) return await readLive(io, options);
    throw new SystoleError("usage", "A file and --live are two different CIBs. Give one of the two.");
  }
  if (file === undefined) {
    throw new SystoleError("usage", "No CIB was named. Name a file (- for standard input), or give --live.");
  }
  const cib = await readCibFile(io, file);
  refuseInvalid(cib, file);
  return { cib };
}

function effectiveTime(cib: Element, options: ExplainOptions): number {
  if (options.setDatetime === undefined) {
    const recorded = options.live ? undefined : executionDate(cib);
    return recorded ?? Math.floor(Date.now() / 1000);
  }
  const moment = parseInstant(options.setDatetime, localZone);
  if (moment === undefined) {
    const text = `"${options.setDatetime}" is not a date. Use a format such as 2026-11-22 08:00:00Z.`;
    throw new SystoleError("invalid-date", text);
  }
  return moment;
}

export async function explain(io: CliIo, options: ExplainOptions, file: string | undefined): Promise<void> {
  const subject = await readSubject(io, file, options);
  const { cib } = subject;
  const nowEpochSeconds = effectiveTime(cib, options);
  if (options.node !== undefined) {
    const node = findAnyNode(cib, options.node);
    if ("refused" in node) throw refused("not-found", node.refused);
  }
  const { resource, node, json } = options;
  const isOverview = resource === undefined && node === undefined && !json;
  const report = reportOn(cib, nowEpochSeconds, { ...given({ resource, node }), isOverview });
  if (options.json) io.out(`${JSON.stringify(asData(cib, report))}\n`);
  else print(io, explanationLines(report, subject.status));
}

/** `systole resource why`: the short explanation of a resource in the running cluster. */
export async function explainResource(io: CliIo, options: SessionOptions, resource: string): Promise<void> {
  const subject = await readLive(io, options);
  const report = reportOn(subject.cib, Math.floor(Date.now() / 1000), { resource, brief: true });
  const lines = explanationLines(report, subject.status);
  if (!options.json) return print(io, lines);
  const placements = report.instances.map(({ resource: instance, node, role, activeOn, because }) => {
    const causes = because.map(({ code, text }) => ({ code, text }));
    return { resource: instance, ...given({ node }), role, activeOn, causes };
  });
  const because = lines.flatMap(({ text }) => (text === "" ? [] : [text.replace(/^- /, "")]));
  io.out(`${JSON.stringify({ resource, placements, because })}\n`);
}

function print(io: CliIo, lines: readonly ReportLine[]): void {
  const wrapped = lines.flatMap(({ depth, text }) =>
    text === "" ? [""] : wrap(text, "  ".repeat(depth), renderOptions(io)),
  );
  io.out(`${wrapped.join("\n")}\n`);
}

/** A change, with the patchset that applies it. */
interface ChangeData extends Omit<ChangeReport, "change"> {
  readonly change?: SmallestChange & { readonly patchset?: Patchset };
}

interface NodeData extends Omit<NodeReport, "changes"> {
  readonly changes: readonly ChangeData[];
}

interface InstanceData extends Omit<InstanceReport, "nodes"> {
  readonly nodes: readonly NodeData[];
}

/** The output of `--json`; see schema.ts. */
export interface ExplainData {
  readonly node?: NodeView;
  readonly nodeActions: readonly ActionExplanation[];
  readonly resources: readonly InstanceData[];
  readonly afterMaintenance: readonly Effect[];
}

function asData(cib: Element, report: ExplainReport): ExplainData {
  const withPatch = (request: ChangeReport): ChangeData => {
    if (request.change === undefined) return { goal: request.goal, ...given({ none: request.none }) };
    const changed = applyEdits(cib, request.change.edits);
    const patchset = changed.ok ? { patchset: makePatchset(cib, changed.cib) } : {};
    return { goal: request.goal, change: { ...request.change, ...patchset } };
  };
  const nodeData = (node: NodeReport): NodeData => ({ ...node, changes: node.changes.map(withPatch) });
  return {
    ...given({ node: report.nodeView }),
    nodeActions: report.nodeActions,
    resources: report.instances.map((instance) => ({ ...instance, nodes: instance.nodes.map(nodeData) })),
    afterMaintenance: report.afterMaintenance,
  };
}
