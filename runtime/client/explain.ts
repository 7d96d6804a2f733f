// Explains why the scheduler places resources as it does.

import { failedFences } from "../advice/checks/nodes.ts";
import { scheduleOptionsAt } from "../advice/schedule-options.ts";
import { statusOfReport } from "../advice/status/status-of-report.ts";
import type { Element } from "../kernel/cib/element.ts";
import { isPartialView, PLAN_UNKNOWN } from "../model/acl/partial.ts";
import { baseId } from "../model/cib/resources.ts";
import { didYouMean } from "../model/nearest.ts";
import { quorumReason } from "../model/status/format.ts";
import { isRemote } from "../model/status/kinds.ts";
import type { ClusterStatus, ResourceStatus } from "../model/status/schema.ts";
import { SystoleError } from "../os/errors.ts";
import { explainReport, reportLines } from "../services/scheduler/explain.ts";
import {
  type ExplainReport,
  type FailureCheck,
  type Planned,
  type ReportLine,
  type ReportRequest,
  schedule,
} from "../services/scheduler/mod.ts";
import { requireWholeCib } from "./cib/whole.ts";
import type { Connection } from "./connection.ts";
import { queryReport } from "./session.ts";

/** Why a resource runs where it does, or does not run, as lines. */
export async function explainResource(connection: Connection, resource: string): Promise<string[]> {
  const report = await queryReport(connection);
  requireWholeCib(report.cib);
  return whyLines(report.cib, statusOfReport(report), resource);
}

/** The output of `systole resource why`, as indented lines. */
export function whyLines(cib: Element, status: ClusterStatus, resource: string): string[] {
  if (isPartialView(cib)) return [PLAN_UNKNOWN];

  const report = reportOn(cib, Math.floor(Date.now() / 1000), { resource, brief: true });
  return explanationLines(report, status).flatMap(({ depth, text }) => (text === "" ? [] : "  ".repeat(depth) + text));
}

/** @throws SystoleError `not-found` for an unknown resource, `not-allowed` if ACLs hide a part of the CIB */
export function reportOn(
  cib: Element,
  nowEpochSeconds: number,
  request: Omit<ReportRequest, keyof Planned>,
): ExplainReport {
  requireWholeCib(cib);
  const fixed = { ...scheduleOptionsAt(nowEpochSeconds * 1_000), secretsRemoved: true };
  const report = explainReport({
    cib,
    schedule: (document, options) => schedule(document, { ...fixed, ...options }),
    ...request,
  });
  if (report !== undefined) return report;
  const { resource = "" } = request;
  throw new SystoleError("not-found", `There is no resource "${resource}".${didYouMean(resource, resourceIds(cib))}`);
}

function resourceIds({ name, attributes: { id }, children }: Element): string[] {
  const isResource = ["primitive", "group", "clone", "bundle"].includes(name) && id !== undefined;
  return [...(isResource ? [id] : []), ...children.flatMap(resourceIds)];
}

/** With `status`, also what only a running cluster knows: why it lacks quorum, and the progress of fencing. */
export function explanationLines(
  report: ExplainReport,
  status?: ClusterStatus,
  hasFailed?: FailureCheck,
): ReportLine[] {
  const lines = reportLines(report, hasFailed);
  const notes = status === undefined ? [] : liveNotes(status, report);
  return notes.length === 0 ? lines : [...lines, { depth: 0, text: "" }, ...notes.map((text) => ({ depth: 0, text }))];
}

function liveNotes(status: ClusterStatus, report: ExplainReport): string[] {
  const { quorate, primary } = status.quorum;
  const reason = quorumReason(status);
  const fenced = new Set(report.nodeActions.filter(({ operation }) => operation === "stonith").map(({ node }) => node));
  const unclean = status.nodes.filter(({ name, state }) => state === "unclean" && fenced.has(name));
  return [
    ...(quorate ? (primary ? [] : [`Nothing is started yet. ${reason}`]) : [reason]),
    ...unclean.flatMap((node) => {
      const progress = quorate ? `"systole status" shows the progress of fencing ${node.name}.` : [];
      return failedFences({ ...status, nodes: [node] })[0] ?? progress;
    }),
    ...unprobedNotes(status, report),
  ];
}

/**
 * Notes for resources that are not probed on a remote node. The scheduler assumes that they are stopped, and on a node
 * without a connection that assumption can last.
 */
function unprobedNotes({ nodes, resources }: ClusterStatus, { instances }: ExplainReport): string[] {
  const explained = new Set(instances.map(({ resource }) => baseId(resource)));
  const notesOf = ({ id, unprobedOn, members }: ResourceStatus): string[] =>
    explained.has(id) && nodes.some((node) => node.name === unprobedOn && isRemote(node))
      ? [`${id} is not probed on ${unprobedOn} yet, so it may be running. This explanation assumes that it is stopped.`]
      : members.flatMap(notesOf);
  return resources.flatMap(notesOf);
}
