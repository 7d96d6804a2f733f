// The view "What if": whether the cluster survives the loss of each node, or of one in detail.

import type { WhatIfReport } from "../../../advice/forecast/types.ts";
import { href } from "../../data/route.ts";
import { freshness } from "../../data/state.ts";
import { Command } from "../../ui/controls.tsx";
import { Time } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Page } from "../../ui/layout.tsx";
import { Callout, Empty, Failure, Loading } from "../../ui/status.tsx";
import type { ViewProps } from "../view.ts";
import { Remarks, Verdict } from "./labels.tsx";
import { LossDetails } from "./loss.tsx";
import { Losses } from "./losses.tsx";
import { type Prediction, usePrediction } from "./prediction.ts";
import "./what-if.css";

export function WhatIfView({ route: { id: node }, snapshot }: ViewProps) {
  const prediction = usePrediction(snapshot.status);
  const { report, failure, isOutdated } = prediction;
  const loss = report?.losses.find((candidate) => candidate.node === node);
  const subtitle = report && (
    <>
      Predicted at <Time epochMs={report.epochMs} /> by the cluster's own scheduler. Nothing is changed.
    </>
  );

  return (
    <Page
      title={node === undefined ? "What if" : `If ${node} fails`}
      {...(node === undefined ? {} : { parent: { title: "What if", href: href("what-if") } })}
      badges={loss && !isOutdated && <Verdict loss={loss} />}
      subtitle={subtitle}
      actions={<Actions prediction={prediction} node={loss?.node} />}
    >
      {failure !== undefined && <Failure failure={failure} />}
      {report === undefined && failure === undefined && (
        <Loading text="Reading the fence devices, and planning each failover" />
      )}
      <div role="status" class="whatif-status">
        {isOutdated && <Outdated prediction={prediction} />}
      </div>
      {report !== undefined && (
        <div class={isOutdated ? "page whatif-outdated" : "page"}>
          <Content report={report} node={node} />
          <Remarks tone="warn" title="Would not start again" of={report.restartFaults ?? []} />
          <Remarks tone="warn" title="Missing files" of={report.missingFiles ?? []} />
          <Remarks
            tone="neutral"
            title="Comparisons and drills"
            of={snapshot.health.evidence.map((text) => ({ text }))}
          />
          <Remarks tone="neutral" title="Limits of this prediction" of={report.notes} />
        </div>
      )}
    </Page>
  );
}

function Content({ report, node }: { report: WhatIfReport; node: string | undefined }) {
  if (node === undefined) return <Losses report={report} />;
  const loss = report.losses.find((candidate) => candidate.node === node);
  if (loss !== undefined) return <LossDetails report={report} loss={loss} />;
  const isOffline = report.offlineNodes.includes(node);
  return (
    <div class="card">
      <Empty
        icon={isOffline ? "power" : "search"}
        title={isOffline ? `${node} is offline already` : `There is no node ${node}`}
      >
        <a href={href("what-if")}>Show the nodes that are online</a>
      </Empty>
    </div>
  );
}

function Actions({ prediction: { loading, renew }, node }: { prediction: Prediction; node: string | undefined }) {
  const { state } = freshness.value;
  if (state === "report") return null;
  // Not `disabled`, which would take the focus from the button that was just pressed.
  return (
    <>
      <Command text={node === undefined ? "systole what-if" : `systole what-if ${node}`} />
      <button type="button" aria-disabled={loading} disabled={state !== "live"} onClick={renew}>
        <Icon name={loading ? "clock" : "busy"} />
        {loading ? "Predicting…" : "Predict again"}
      </button>
    </>
  );
}

function Outdated({ prediction: { loading, failure } }: { prediction: Prediction }) {
  const waiting = failure === undefined ? "It is renewed when the cluster has settled." : "It could not be renewed.";
  return (
    <Callout tone="warn" title="Outdated: the cluster has changed since this prediction.">
      {loading ? "A new one is being computed." : waiting}
    </Callout>
  );
}
