// The page of one incident: its figures, the waterfall, its faults and the downtime of each resource.

import type { ComponentChildren } from "preact";
import type { ShownIncident } from "../../../web/queries/timeline.ts";
import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { Command, NodeLink, ResourceLink, usePaged } from "../../ui/controls.tsx";
import { duration, Time, thousands } from "../../ui/format.tsx";
import { Card, Page, Table } from "../../ui/layout.tsx";
import { Callout, Failure, Loaded, Paragraphs } from "../../ui/status.tsx";
import { OutcomeBadge, StyledBadge } from "./outcome.tsx";
import { useHistoryVersion } from "./refresh.ts";
import { Waterfall } from "./waterfall.tsx";
import "./incident.css";

/** The events of an incident include those just after its last step. */
const AFTERMATH_MS = 2_000;

export function IncidentView({ id: wanted }: { id: string }) {
  const found = useQuery("incident", { id: wanted }, useHistoryVersion());
  const parent = { title: "Timeline", href: href("timeline") };
  if (found.data === undefined) {
    return (
      <Page title="Incident" parent={parent}>
        <Loaded of={found}>{() => undefined}</Loaded>
      </Page>
    );
  }

  const incident = found.data;
  const { id, title, state, startEpochMs, durationMs, notes } = incident;
  const until = state === "open" ? undefined : { until: `${startEpochMs + durationMs + AFTERMATH_MS}` };

  return (
    <Page
      title={title}
      parent={parent}
      badges={<OutcomeBadge incident={incident} />}
      subtitle={
        <>
          Began <Time epochMs={startEpochMs} />
          {state === "open" ? ", and is still open" : `, and lasted ${duration(durationMs)}`}
        </>
      }
      actions={
        <>
          <Command text={`systole incident ${id}`} />
          <a class="button" href={href("timeline", undefined, until)}>
            Show the events
          </a>
        </>
      }
    >
      {found.failure && <Failure failure={found.failure} />}
      <Figures incident={incident} />
      <Faults incident={incident} />
      <Waterfall incident={incident} />
      {incident.resources.length > 0 && <Resources incident={incident} />}
      {notes.length > 0 && (
        <Callout tone="neutral" title="About these figures">
          <Paragraphs texts={notes} />
        </Callout>
      )}
    </Page>
  );
}

function Figures({ incident: { downtime, downtimeText, resources, steps, outcome } }: { incident: ShownIncident }) {
  const recovered = resources.filter((resource) => resource.outcome === "recovered").length;
  const longestStep = steps.find(({ isLongest }) => isLongest);
  const downtimeHint =
    downtime.kind === "none" ? "No resource lost its last instance" : "With at least one resource down";
  const recovery =
    recovered === resources.length && outcome === "recovered" ? "All recovered" : `${recovered} recovered`;

  const figure = (name: string, value: ComponentChildren, hint: string) => (
    <div class="card">
      <dt>{name}</dt>
      <dd class="incident-figure">{value}</dd>
      <dd class="muted small-text">{hint}</dd>
    </div>
  );

  return (
    <dl class="incident-figures">
      {figure("Downtime", downtimeText, downtimeHint)}
      {figure("Resources", thousands(resources.length), resources.length === 0 ? "" : recovery)}
      {longestStep && figure("Longest step", longestStep.took, longestStep.title)}
    </dl>
  );
}

function Faults({ incident: { faults, startEpochMs } }: { incident: ShownIncident }) {
  const [shown, more] = usePaged([...faults.entries()], 4);
  return (
    <Card title={faults.length === 1 ? "Cause" : "Cause and further faults"} flush>
      <ol class="list incident-faults">
        {shown.map(([index, { title, text, epochMs }]) => (
          <li key={index}>
            <span class="fault-mark" aria-hidden="true">
              {index + 1}
            </span>
            <div>
              <strong>{title}</strong>
              <p class="muted">{text}</p>
            </div>
            <span class="muted number small-text">noticed at +{duration(epochMs - startEpochMs)}</span>
          </li>
        ))}
      </ol>
      {more}
    </Card>
  );
}

function Resources({ incident }: { incident: ShownIncident }) {
  const [shown, more] = usePaged(incident.resources, 10);
  return (
    <Card title="Affected resources" aside={<span class="muted small-text">Worst first</span>} flush>
      <Table label="Affected resources" columns={["Resource", "Down for", "Outcome", "Was on"]}>
        {shown.map((resource) => (
          <tr key={resource.id}>
            <th scope="row">
              <ResourceLink id={resource.id} />
            </th>
            <td class="number">{resource.downFor}</td>
            <td>
              <StyledBadge label={resource.label} />
            </td>
            <td>{resource.fromNode && <NodeLink name={resource.fromNode} />}</td>
          </tr>
        ))}
      </Table>
      {more}
    </Card>
  );
}
