// The badges for the outcome of an incident and of a resource in it.

import type { StyledText } from "../../../model/status/format.ts";
import type { ShownSummary } from "../../../web/queries/timeline.ts";
import { Badge } from "../../ui/status.tsx";

export function StyledBadge({ label: { text, tone } }: { label: StyledText }) {
  return <Badge tone={tone === "dim" || tone === "plain" ? "neutral" : tone}>{text}</Badge>;
}

export function OutcomeBadge({ incident: { outcome, label } }: { incident: ShownSummary }) {
  return outcome === "recovering" ? <Badge tone="busy">{label.text}</Badge> : <StyledBadge label={label} />;
}
