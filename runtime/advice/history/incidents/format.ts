// The wording of incidents, shared by `systole incident` and the console.

import type { StyledText } from "../../../model/status/format.ts";
import { plural } from "../../../model/values/wording.ts";
import type { DurationRange } from "../availability/totals.ts";
import type { AffectedResource, Downtime, IncidentSummary, Step, StepKind } from "./types.ts";

const NARROW_MS = 100;

/** "840 ms", "12.5 s", "3 min 5 s", "2 h 14 min". */
export function formatElapsed(milliseconds: number): string {
  const ms = Math.round(milliseconds);
  if (ms < 1_000) return `${ms} ms`;
  if (ms < 59_950) return `${Number((ms / 1_000).toFixed(1))} s`;
  const pair = (count: number, per: number, large: string, small: string): string =>
    `${Math.floor(count / per)} ${large}${count % per === 0 ? "" : ` ${count % per} ${small}`}`;
  if (ms < 3_599_500) return pair(Math.round(ms / 1_000), 60, "min", "s");
  if (ms < 86_370_000) return pair(Math.round(ms / 60_000), 60, "h", "min");
  return pair(Math.round(ms / 3_600_000), 24, "d", "h");
}

/** "300 ms to 10.2 s". A narrow range is one figure. */
export function formatRange({ minMs, maxMs }: DurationRange): string {
  const least = formatElapsed(minMs);
  const most = formatElapsed(maxMs);
  return least === most || maxMs - minMs < NARROW_MS ? most : `${least} to ${most}`;
}

export function formatDowntime(downtime: Downtime): string {
  if (downtime.kind === "none") return "none";
  return `${formatRange(downtime.range)}${downtime.kind === "ongoing" ? " so far" : ""}`;
}

export const OUTCOME_LABELS: Readonly<Record<IncidentSummary["outcome"], StyledText>> = {
  recovering: { text: "recovering", tone: "warn" },
  blocked: { text: "blocked", tone: "bad" },
  down: { text: "not recovered", tone: "bad" },
  recovered: { text: "recovered", tone: "good" },
  unaffected: { text: "no outage", tone: "good" },
  disabled: { text: "stopped by an operator", tone: "dim" },
  unknown: { text: "outcome unknown", tone: "dim" },
};

export const PHASE_NAMES: Readonly<Record<StepKind, string>> = {
  detection: "Detection",
  fence: "Fencing",
  demote: "Demotion",
  stop: "Stop",
  start: "Start",
  promote: "Promotion",
  migrate: "Migration",
  reload: "Reload",
  wait: "Waiting",
};

export function formatStepTime({ outcome, durationMs }: Step): string {
  if (durationMs === undefined) return "end unknown";
  const time = formatElapsed(durationMs);
  return outcome === "failed" ? `failed after ${time}` : outcome === "pending" ? `${time} so far` : time;
}

export function formatResourceDowntime({ outcome, range, downtimeMs }: AffectedResource): string {
  return formatDowntime({ kind: outcome === "down" ? "ongoing" : "measured", durationMs: downtimeMs, range });
}

export function resourceOutcome({ outcome, role, toNode }: AffectedResource): StyledText {
  if (outcome === "recovered") return { text: `${role} on ${toNode}`, tone: "good" };
  if (outcome === "unknown")
    return { text: `no ${role === "promoted" ? "promotion" : "start"} on record`, tone: "dim" };
  return outcome === "down" && role === "promoted"
    ? { text: "no primary serves", tone: "bad" }
    : OUTCOME_LABELS[outcome];
}

/** For the nodes whose events are unavailable. */
export function formatMissing(nodes: readonly string[]): string {
  return `No events from ${nodes.join(", ")}: what only ${plural(nodes.length, "that node", "those nodes")} recorded is missing.`;
}
