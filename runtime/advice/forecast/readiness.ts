// The readiness assessment in the status: its placeholder, and its lines. The judgement itself is
// runtime/advice/forecast/assess.ts.

import { append } from "../../kernel/objects.ts";
import { named, type StyledText } from "../../model/status/format.ts";
import type { Readiness } from "../../model/status/readiness-schema.ts";
import { formatRoughDuration } from "../../model/values/duration.ts";

const MAX_LOSSES_SHOWN = 4;
const MAX_NODES_NAMED = 8;
const TONES = { survives: "good", fails: "warn", unknown: "dim" } as const;

/** Stands in for an assessment that is missing or outdated. */
export const NOT_ASSESSED: Readiness = {
  verdict: "unknown",
  text: "The present state of the cluster has not been assessed yet.",
  isCurrent: false,
  losses: [],
  faults: [],
};

/**
 * The lines for the verdict. `survives` comes with the age of its checks. Any other verdict comes with the reasons of
 * the losses that have it, and nodes with the same reason share a line.
 */
export function readinessLines({ verdict, text, losses, ageMs }: Readiness): StyledText[] {
  if (verdict === "survives") {
    const age = ageMs === undefined ? "" : ` Checked ${formatRoughDuration(Math.ceil(ageMs / 1_000))} ago.`;
    return [{ text: `${text}${age}`, tone: TONES.survives }];
  }

  const nodesByReason = new Map<string, string[]>();
  for (const loss of losses) if (loss.verdict === verdict) append(nodesByReason, loss.text, loss.node);

  const reasons = [...nodesByReason].map(([reason, nodes]) => lossText(nodes, reason));
  const more = reasons.length > MAX_LOSSES_SHOWN ? ['"systole what-if" shows the other nodes.'] : [];
  return [text, ...reasons.slice(0, MAX_LOSSES_SHOWN), ...more].map((line) => ({ text: line, tone: TONES[verdict] }));
}

/** The outcome of the loss of any one of the nodes. */
export function lossText(nodes: readonly string[], outcome: string): string {
  return `Without ${nodes.length > MAX_NODES_NAMED ? `any of ${named(nodes)}` : nodes.join(" or ")}: ${outcome}`;
}
