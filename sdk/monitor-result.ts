// Parses the result of `monitor`. Shared by the node, the conformance kit and `testCluster`, so that they agree on its
// meaning.

import { parseFailoverReport } from "./failover-report.ts";
import type { ResourceReport } from "./resource-agent.ts";

const MAX_FIGURES = 16;
const FIGURE_NAME = /^[a-z][A-Za-z0-9]{0,63}$/;

/** The members of a result, and how deeply each may be nested. */
const DEPTHS = {
  state: 0,
  failed: 0,
  final: 0,
  unknown: 0,
  degraded: 0,
  unavailable: 0,
  warning: 0,
  detail: 0,
  figures: 1,
  failover: 3,
};
/**
 * The limit for the entries of a copied object, and for the length of their names. It is above every valid value, so
 * that the parser still sees an excess in the truncated copy.
 */
const MAX_ENTRIES = 65;
/** The longest text of a member. At this length, all members together fit into one message from the sandbox. */
const MAX_LENGTH = 16_384;
/** Replaces what JSON cannot carry. It is valid nowhere in a result. */
const MALFORMED = [null];

export type ReportContent = Omit<ResourceReport, "state">;

/** `problems`: clauses about invalid parts of the report, which were dropped. They never change the state. */
export type MonitorResult =
  | { readonly state: "stopped" }
  | { readonly state: "unknown"; readonly reason: string }
  | { readonly state: "failed"; readonly reason: string; readonly final?: true }
  | { readonly state: "running" | "promoted"; readonly report?: ReportContent; readonly problems: readonly string[] };

/** Copies the value that `read` returns, down to `depth` levels. What JSON cannot carry becomes MALFORMED. */
function plainValue(read: () => unknown, depth: number): unknown {
  try {
    const written = read();
    const value: unknown = typeof Object(written).toJSON === "function" ? Object(written).toJSON() : written;
    if (typeof value === "string") return value.length > MAX_LENGTH ? `${value.slice(0, MAX_LENGTH - 1)}…` : value;
    if (value === undefined || value === null || typeof value === "boolean" || Number.isFinite(value)) return value;
    if (typeof value !== "object" || depth === 0) return MALFORMED;

    const entries = Object.keys(value)
      .slice(0, MAX_ENTRIES)
      .map((name) => [name.slice(0, MAX_ENTRIES), plainValue(() => Reflect.get(value, name), depth - 1)] as const);
    const copy = Array.isArray(value) ? entries.map(([, member]) => member) : Object.fromEntries(entries);
    return JSON.stringify(copy).length > 2 * MAX_LENGTH ? MALFORMED : copy;
  } catch {
    return MALFORMED;
  }
}

/**
 * Makes a bounded copy of a monitor's result that JSON can carry. A BigInt, a cycle or a throwing getter invalidates
 * only the member that contains it. But if reading `failed` throws, a failure may be hidden: the whole copy is then a
 * text with the error.
 */
export function plainMonitorResult(result: unknown): unknown {
  try {
    if (typeof result === "number" && !Number.isFinite(result)) return `<${result}>`;
    if (["bigint", "symbol", "function"].includes(typeof result)) return `<${typeof result}>`;
    if (typeof result !== "object" || result === null || Array.isArray(result)) return plainValue(() => result, 1);
    // Throws if the getter of `failed` does.
    Reflect.get(result, "failed");

    // Keep one unknown member, so that the parser can report it.
    const unknown = Object.keys(result).find((name) => !Object.hasOwn(DEPTHS, name));
    const depths = unknown === undefined ? DEPTHS : { ...DEPTHS, [unknown.slice(0, MAX_ENTRIES)]: 0 };
    const entries = Object.entries(depths).map(([name, depth]) => [
      name,
      plainValue(() => Reflect.get(result, name), depth),
    ]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  } catch (error) {
    return plainValue(() => `<${String(error)}>`, 0);
  }
}

/** Formats a monitor's result for a message. */
export function formatMonitorResult(result: unknown): string {
  const text = JSON.stringify(plainMonitorResult(result)) ?? "nothing";
  return text.replaceAll(JSON.stringify(MALFORMED), "<invalid>");
}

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
  const { degraded, unavailable, warning, detail, figures, failover, state, ...unknown }: Record<string, unknown> = {
    ...result,
  };
  if (Object.keys(unknown).length > 0)
    problems.push("it has members besides state, degraded, unavailable, warning, detail, figures and failover");

  const report: { degraded?: string; unavailable?: string; warning?: string; detail?: string } = {};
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

  if (typeof warning === "string" && warning.trim() !== "") report.warning = warning;
  else if (warning !== undefined) problems.push("warning is not a text");
  if (typeof detail === "string" && detail.trim() !== "") report.detail = detail;
  else if (detail !== undefined && typeof detail !== "string") problems.push("detail is not a string");
  return { ...report, ...readFigures(figures, problems), ...readFailover(failover, state, problems) };
}

/** Returns undefined for an invalid result. */
export function parseMonitorResult(answer: unknown): MonitorResult | undefined {
  const result = plainMonitorResult(answer);
  if (result === "stopped") return { state: result };
  if (result === "running" || result === "promoted") return { state: result, problems: [] };
  if (typeof result !== "object" || result === null) return undefined;

  if ("failed" in result && typeof result.failed === "string") {
    const failure = { state: "failed", reason: result.failed } as const;
    return "final" in result && result.final === true ? { ...failure, final: true } : failure;
  }
  if ("unknown" in result && !("state" in result))
    return typeof result.unknown === "string" ? { state: "unknown", reason: result.unknown } : undefined;

  if (!("state" in result) || (result.state !== "running" && result.state !== "promoted")) return undefined;
  const problems: string[] = [];
  return { state: result.state, report: readReport(result, problems), problems };
}
