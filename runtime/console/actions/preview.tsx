// Shows what an action would do: its risks, the cluster's steps, the difference, and the equivalent command.

import type { ComponentChildren } from "preact";
import type { ActionPreview, Step } from "../../web/actions/contract.ts";
import { Command, usePaged } from "../ui/controls.tsx";
import { Diff } from "../ui/diff.tsx";
import { counted, duration } from "../ui/format.tsx";
import { Table } from "../ui/layout.tsx";
import { Badge, Callout, Callouts } from "../ui/status.tsx";

const INTERRUPTIONS: Readonly<Record<string, string>> = { Stop: "Stops", Demote: "Demoted", Stall: "Stalls" };

/** `isPlanned` is false for an action whose steps are not predicted. Its empty list of steps is then not shown. */
export function PreviewBody({ preview, isPlanned }: { preview: ActionPreview; isPlanned: boolean }) {
  const { unchanged, veto, risks, warnings, notes, steps, isUnknown, diff, command } = preview;
  return (
    <>
      {unchanged !== undefined && (
        <Callout tone="info" title="There is nothing to change">
          {unchanged}
        </Callout>
      )}
      {veto !== undefined && (
        <Callout tone="bad" title="An agent vetoes this change">
          {veto}
        </Callout>
      )}
      <Callouts tone="bad" titles={risks.map(({ text }) => text)} />
      <Callouts tone="warn" titles={warnings} />
      {(unchanged === undefined || notes.length > 0) && (
        <Section title="What follows" aside={unchanged === undefined && <Impact steps={steps} />}>
          {unchanged === undefined && isPlanned && !isUnknown && <Steps steps={steps} />}
          {isUnknown && <p>This cannot be predicted, because ACLs hide a part of the cluster from you.</p>}
          {notes.map((text) => (
            <p key={text} class="muted small-text">
              {text}
            </p>
          ))}
        </Section>
      )}
      {diff !== undefined && unchanged === undefined && (
        <Section title="Difference">
          <Diff diff={diff} />
        </Section>
      )}
      <Section title="Command line">
        <Command text={command} />
      </Section>
    </>
  );
}

function Section({
  title,
  aside,
  children,
}: {
  title: string;
  aside?: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <section class="action-section">
      <div class="row">
        <h3>{title}</h3>
        {aside}
      </div>
      {children}
    </section>
  );
}

function Impact({ steps }: { steps: readonly Step[] }) {
  const count = new Set(steps.flatMap(({ subject, interrupts }) => (interrupts ? subject : []))).size;
  return count > 0 && <Badge tone="warn">Interrupts {counted(count, "resource")}</Badge>;
}

function Steps({ steps }: { steps: readonly Step[] }) {
  const [shown, more] = usePaged(
    steps.toSorted((one, other) => Number(other.interrupts) - Number(one.interrupts)),
    12,
  );
  if (steps.length === 0) return <p>No resource is started, stopped or moved.</p>;
  return (
    <div class="action-steps">
      <Table label="Actions" columns={["Action", "Resource", "Where", "Downtime"]}>
        {shown.map((step, at) => (
          <tr key={at}>
            <td>{step.verb}</td>
            <th scope="row">{step.subject}</th>
            <td>{step.detail}</td>
            <td>{step.interrupts ? <Badge tone="warn">{downtimeOf(step)}</Badge> : <span class="muted">None</span>}</td>
          </tr>
        ))}
      </Table>
      {more}
    </div>
  );
}

function downtimeOf({ verb, downtimeMs }: Step): string {
  if (downtimeMs === undefined) return INTERRUPTIONS[verb] ?? "Unknown";
  return downtimeMs < 1_000 ? "Under 1 s" : `About ${duration(Math.round(downtimeMs / 1_000) * 1_000)}`;
}
