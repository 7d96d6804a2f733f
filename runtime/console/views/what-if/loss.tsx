// The loss of one node in detail: the conditions, the chain of the longest downtime, and each affected service.

import type { Downtime, NodeLoss, Step, WhatIfReport } from "../../../advice/forecast/types.ts";
import { href } from "../../data/route.ts";
import { usePaged } from "../../ui/controls.tsx";
import { duration } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card } from "../../ui/layout.tsx";
import { Effects } from "./effects.tsx";
import { Checks, Remarks, VERDICTS } from "./labels.tsx";

const STEPS_PAGE_SIZE = 12;

export function LossDetails({ report, loss }: { report: WhatIfReport; loss: NodeLoss }) {
  return (
    <>
      <nav class="row" aria-label="The node that fails">
        {report.losses.map(({ node, verdict }) => (
          <a
            key={node}
            class={`button small whatif-choice tone-${VERDICTS[verdict].tone}`}
            href={href("what-if", node)}
            aria-current={node === loss.node ? "page" : undefined}
          >
            <Icon name={VERDICTS[verdict].tone} />
            {node}
            <span class="visually-hidden">, {VERDICTS[verdict].word.toLowerCase()}</span>
          </a>
        ))}
      </nav>
      <Remarks tone="warn" title="Not verified" of={loss.doubts} />
      <Remarks tone="warn" title="Risks" of={loss.warnings} />
      <Card title="Outcome">
        <Checks loss={loss} inFull />
      </Card>
      {loss.downtime && <Chain downtime={loss.downtime} />}
      <Effects title="Affected services" rows={loss.effects.map((effect) => ({ effect }))} />
    </>
  );
}

function Chain({ downtime }: { downtime: Downtime }) {
  const { steps, resource, text, isLowerBound } = downtime;
  const totalMs = Math.max(1, ...steps.map(({ beginMs, durationMs }) => beginMs + durationMs));
  const percent = (ms: number): string => `${(100 * ms) / totalMs}%`;
  const [shown, more] = usePaged(steps, STEPS_PAGE_SIZE);

  return (
    <Card title={`Longest downtime: ${resource}`} aside={<strong class="number">{text}</strong>} flush>
      <ol class="whatif-chain">
        {shown.map((step) => (
          <li key={`${step.beginMs} ${stepName(step)}`} class={`tone-${stepTone(step)}`}>
            <span>{stepName(step)}</span>
            <div class="whatif-track">
              <span
                class={step.source === "none" ? "whatif-unknown" : undefined}
                style={{ left: `min(${percent(step.beginMs)}, 100% - 8px)`, width: percent(step.durationMs) }}
              />
            </div>
            <span class="number">{step.source === "none" ? "?" : duration(step.durationMs)}</span>
            <span class="muted small-text">{step.source === "none" ? "not recorded" : step.source}</span>
          </li>
        ))}
      </ol>
      {more}
      {isLowerBound && (
        <p class="whatif-footnote muted small-text">
          Some steps have never been timed in this cluster. They count as 0, so the real downtime is longer.
        </p>
      )}
    </Card>
  );
}

function stepName({ action, resource, node }: Step): string {
  if (action === "detect") return `Detect the loss of ${node}`;
  const verb = `${action.charAt(0).toUpperCase()}${action.slice(1).replace("_", " ")}`;
  return resource === undefined ? `${verb} ${node}` : `${verb} ${resource} on ${node}`;
}

function stepTone({ action }: Step): string {
  return action === "detect" ? "neutral" : action === "fence" ? "warn" : "info";
}
