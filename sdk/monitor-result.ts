// Parses the result of `monitor`. Shared by the node, the conformance kit and `testCluster`, so that they agree on its
// meaning.

import { parseFailoverReport } from "./failover-report.ts";
import type { ResourceReport } from "./resource-agent.ts";

const MAX_FIGURES = 16;
const FIGURE_NAME = /^[a-z][A-Za-z0-9]{0,63}$/;

export type ReportContent = Omit<ResourceReport, "state">;

/** `problems`: clauses about invalid parts of the report, which were dropped. They never change the state. */
export type MonitorResult =
  | { readonly state: "stopped" }
  | { readonly state: "failed"; readonly reason: string; readonly final?: true }
  | { readonly state: "running" | "promoted"; readonly report?: ReportContent; readonly problems: readonly string[] };

function readFigures(figures: unknown, problems: string[]): Pick<ReportContent, "figures"> {
  if (figures === undefined) return {};
  if (typeof figures !== "object" || figures === null || Array.isArray(figures)) {
    problems.push("figures is not an object");
    return {};
  }
  const entries = Object.entries(figures).filter(([, value]) => value !== undefined);
  if (entries.length > MAX_FIGURES) problems.push(`there are more than ${MAX_FIGURES} figures`);
  const kept: Record<string, number> = {};
  for (const [name, value] of entries.slice(0, MAX_FIGURES)) {
    if (!FIGURE_NAME.test(name)) problems.push("the name of a figure is not in camelCase");
    else if (typeof value === "number" && Number.isFinite(value)) kept[name] = value;
    else problems.push(`figures.${name} is not a finite number`);
  }
  return Object.keys(kept).length === 0 ? {} : { figures: kept };
}

function readFailover(written: unknown, state: unknown, problems: string[]): Pick<ReportContent, "failover"> {
  if (written === undefined) return {};
  const failover = parseFailoverReport(written);
  if (failover !== undefined && state === "promoted") return { failover };

  problems.push(failover === undefined ? "failover is not a FailoverReport" : "only a promoted instance has failover");
  return {};
}

function readReport(result: object, problems: string[]): ReportContent {
  const { degraded, unavailable, detail, figures, failover, state, ...unknown }: Record<string, unknown> = {
    ...result,
  };
  if (Object.keys(unknown).length > 0)
    problems.push("it has members besides state, degraded, unavailable, detail, figures and failover");
  const report: { degraded?: string; unavailable?: string; detail?: string } = {};
  if (typeof degraded === "string" && degraded.trim() !== "") report.degraded = degraded;
  else if (degraded !== undefined) {
    problems.push("degraded is not a reason");
    // A warning without a reason is better than a green status.
    if (degraded !== null && degraded !== false && degraded !== "") report.degraded = "The agent gave no reason.";
  }
  if (typeof unavailable === "string" && unavailable.trim() !== "") {
    report.unavailable = unavailable;
    report.degraded ??= unavailable;
  } else if (unavailable !== undefined) problems.push("unavailable is not a reason");
  if (typeof detail === "string" && detail.trim() !== "") report.detail = detail;
  else if (detail !== undefined && typeof detail !== "string") problems.push("detail is not a string");
  return { ...report, ...readFigures(figures, problems), ...readFailover(failover, state, problems) };
}

/** Returns undefined for an invalid result. */
export function parseMonitorResult(result: unknown): MonitorResult | undefined {
  if (result === "stopped") return { state: result };
  if (result === "running" || result === "promoted") return { state: result, problems: [] };
  if (typeof result !== "object" || result === null) return undefined;
  if ("failed" in result && typeof result.failed === "string") {
    const failure = { state: "failed", reason: result.failed } as const;
    return "final" in result && result.final === true ? { ...failure, final: true } : failure;
  }
  if (!("state" in result) || (result.state !== "running" && result.state !== "promoted")) return undefined;
  const problems: string[] = [];
  return { state: result.state, report: readReport(result, problems), problems };
}
