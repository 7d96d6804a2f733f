// The scheduler's reasons for the placement of a resource.

import type { Inspection, Placement } from "../../../client/resources/inspect.ts";
import type { QueryState } from "../../data/queries.ts";
import { freshness } from "../../data/state.ts";
import { usePaged } from "../../ui/controls.tsx";
import { Time } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card } from "../../ui/layout.tsx";
import { Loaded } from "../../ui/status.tsx";

type Lines = Placement["lines"];

export function Reasons({ of }: { of: QueryState<Inspection> }) {
  const age = of.data && (
    <>
      <span class="muted small-text">
        {of.loading ? "Updating; as" : "As"} of <Time epochMs={of.data.epochMs} />
      </span>
      {freshness.value.state === "live" && (
        <button type="button" class="quiet" aria-label="Explain again" title="Explain again" onClick={of.reload}>
          <Icon name="busy" />
        </button>
      )}
    </>
  );
  return (
    <Card title="Why" aside={age} flush>
      <Loaded of={of}>{({ placement }) => <Statements placement={placement} />}</Loaded>
    </Card>
  );
}

function Statements({ placement: { lines, rejected } }: { placement: Placement }) {
  const [statements, more] = usePaged(branches(lines), 4);
  return (
    <div class="resource-reasons resource-text">
      <ul class="list">
        {statements.map(({ text, below }, index) => (
          <li key={index}>
            <strong>{text}</strong>
            <Causes lines={below} />
          </li>
        ))}
        {lines.length === 0 && <li class="muted">The scheduler has no plan for it.</li>}
      </ul>
      {more}
      {rejected.length > 0 && (
        <details>
          <summary>Why not on another node?</summary>
          <ul class="resource-causes">
            {rejected.map(({ nodes, reason }) => (
              <li key={nodes[0]}>
                <strong>{nodes.join(", ")}:</strong> {reason}
              </li>
            ))}
          </ul>
        </details>
      )}
    </div>
  );
}

function Causes({ lines }: { lines: Lines }) {
  if (lines.length === 0) return null;
  return (
    <ul class="resource-causes">
      {branches(lines).map(({ text, below }, index) => (
        <li key={index}>
          {text}
          <Causes lines={below} />
        </li>
      ))}
    </ul>
  );
}

/** The outermost lines, each with the deeper ones that follow it. */
function branches(lines: Lines) {
  const found: { depth: number; text: string; below: Lines[number][] }[] = [];
  for (const line of lines) {
    const last = found.at(-1);
    if (last !== undefined && line.depth > last.depth) last.below.push(line);
    else found.push({ ...line, below: [] });
  }
  return found;
}
