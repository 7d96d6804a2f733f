// The readiness assessment in the status: its placeholder, and its lines. The judgement itself is runtime/client/what-if/assess.ts.

import type { StyledText } from "./format.ts";
import type { Readiness } from "./readiness-schema.ts";

const MAX_LOSSES_SHOWN = 4;
const TONES = { survives: "good", fails: "warn", unknown: "dim" } as const;

/** Stands in for an assessment that is missing or outdated. */
export const NOT_ASSESSED: Readiness = {
  verdict: "unknown",
  text: "The present state of the cluster has not been assessed yet.",
  isCurrent: false,
  losses: [],
  faults: [],
};

/** The verdict, and why for the losses that have it. Equal reasons share a line. */
export function readinessLines({ verdict, text, losses }: Readiness): StyledText[] {
  const nodesByReason = new Map<string, string[]>();
  for (const loss of verdict === "survives" ? [] : losses) {
    if (loss.verdict === verdict) nodesByReason.set(loss.text, [...(nodesByReason.get(loss.text) ?? []), loss.node]);
  }

  const reasons = [...nodesByReason].map(([reason, nodes]) => `Without ${nodes.join(" or ")}: ${reason}`);
  const more = reasons.length > MAX_LOSSES_SHOWN ? ['"systole what-if" shows the other nodes.'] : [];
  return [text, ...reasons.slice(0, MAX_LOSSES_SHOWN), ...more].map((line) => ({ text: line, tone: TONES[verdict] }));
}
