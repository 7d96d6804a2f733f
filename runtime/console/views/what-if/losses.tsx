// The verdict for the whole cluster, and a card for the loss of each node.

import { useId, useMemo } from "preact/hooks";
import type { NodeLoss, WhatIfReport } from "../../../advice/forecast/types.ts";
import { href } from "../../data/route.ts";
import { NodeLink, ResourceLink } from "../../ui/controls.tsx";
import { Card, Facts } from "../../ui/layout.tsx";
import { Callout } from "../../ui/status.tsx";
import { type EffectRow, Effects } from "./effects.tsx";
import { Checks, KINDS, Remarks, VERDICTS, Verdict } from "./labels.tsx";

const MAX_LINKS = 12;

export function Losses({ report }: { report: WhatIfReport }) {
  const { losses, verdict, summary } = report;
  const longestMs = Math.max(1, ...losses.map((loss) => (loss.isSurvived && loss.downtime?.durationMs) || 0));
  const sorted = losses.toSorted((one, other) => Number(one.isSurvived) - Number(other.isSurvived));
  const interruptions = useMemo(() => worstFirst(losses), [losses]);
  return (
    <>
      <div class="whatif-verdict">
        <Callout tone={VERDICTS[verdict].tone} title={summary} />
      </div>
      <Remarks tone="warn" title="Risks" of={losses.flatMap(({ warnings }) => warnings)} />
      <div class="whatif-cards">
        {sorted.map((loss) => (
          <LossCard key={loss.node} loss={loss} longestMs={longestMs} />
        ))}
      </div>
      <NotCounted report={report} />
      <Effects title="Interruptions, worst first" rows={interruptions} />
    </>
  );
}

function worstFirst(losses: readonly NodeLoss[]): EffectRow[] {
  const rank = ({ effect }: EffectRow): number =>
    KINDS[effect.kind].tone === "bad" ? Number.MAX_SAFE_INTEGER : (effect.downtime?.durationMs ?? 0);
  return losses
    .flatMap(({ node, effects }) =>
      effects.filter(({ kind }) => kind !== "reduced").map((effect) => ({ node, effect })),
    )
    .sort((one, other) => rank(other) - rank(one));
}

function LossCard({ loss, longestMs }: { loss: NodeLoss; longestMs: number }) {
  const id = useId();
  const { node, isSurvived, downtime, summary, effects } = loss;
  const outage = effects.length === 0 ? "no new outage" : "until repaired";
  const share = isSurvived ? (downtime?.durationMs ?? 0) / longestMs : 1;

  return (
    <section class={`card whatif-card tone-${isSurvived ? "info" : "bad"}`} aria-labelledby={id}>
      <div class="whatif-card-title">
        <h2 id={id}>
          <a href={href("what-if", node)}>If {node} fails</a>
        </h2>
        <Verdict loss={loss} />
      </div>
      <div>
        <p class="muted small-text">Expected downtime</p>
        <p class="whatif-figure">{isSurvived ? (downtime?.text ?? "none") : outage}</p>
        <div class="whatif-track">
          <span style={{ width: `${100 * share}%` }} />
        </div>
      </div>
      <p class="whatif-summary">{summary}</p>
      <Checks loss={loss} />
    </section>
  );
}

function NotCounted({ report: { offlineNodes, alreadyDown } }: { report: WhatIfReport }) {
  if (offlineNodes.length + alreadyDown.length === 0) return null;
  const nodes = offlineNodes.map((name) => <NodeLink key={name} name={name} />);
  const services = alreadyDown.slice(0, MAX_LINKS).map((id) => <ResourceLink key={id} id={id} />);
  const more = alreadyDown.length > MAX_LINKS && <span class="muted">and {alreadyDown.length - MAX_LINKS} more</span>;
  const offline = [
    "Offline or unclean nodes",
    <span key="nodes" class="row">
      {nodes}
    </span>,
  ] as const;
  const down = [
    "Services not known to run",
    <span key="services" class="row">
      {services}
      {more}
    </span>,
  ] as const;
  return (
    <Card title="Not counted">
      <Facts facts={[...(nodes.length > 0 ? [offline] : []), ...(services.length > 0 ? [down] : [])]} />
    </Card>
  );
}
