// The operations of a resource: their settings, and their recorded durations against their timeouts.

import type { Run, TimedOperation } from "../../../client/resources/durations.ts";
import { usePaged } from "../../ui/controls.tsx";
import { counted, duration } from "../../ui/format.tsx";
import { Card, Table } from "../../ui/layout.tsx";
import { Badge } from "../../ui/status.tsx";

const SOURCES = { operation: "", agent: "advised", default: "default", "built-in": "built in" } as const;
const TONES = { ample: "info", near: "warn", exceeded: "bad" } as const;

export function Operations({ id, operations }: { id: string; operations: readonly TimedOperation[] }) {
  const [shown, more] = usePaged(operations, 12);
  if (operations.length === 0) return null;
  const hasMembers = new Set(operations.map(({ resource }) => resource)).size > 1;
  const only = operations[0]?.resource;
  const columns = ["Operation", "Latest", "Slowest", "Share of the timeout", "Timeout", "On failure"];
  return (
    <Card title={hasMembers || only === id ? "Operations" : `Operations of ${only}`} flush>
      <Table label="Operations" columns={columns}>
        {shown.map((operation, index) => (
          <Row key={index} operation={operation} showsResource={hasMembers} />
        ))}
      </Table>
      {more}
      <p class="resource-note muted">A recurring monitor is recorded only when its result changes.</p>
    </Card>
  );
}

function Row({ operation, showsResource }: { operation: TimedOperation; showsResource: boolean }) {
  const { resource, name, intervalMs, role, timeoutMs, timeoutFrom, onFail, options, recorded } = operation;
  const notes = [
    intervalMs > 0 && `every ${duration(intervalMs)}`,
    role?.toLowerCase(),
    ...Object.entries(options).map((pair) => pair.join("=")),
  ];

  return (
    <tr>
      <th scope="row" class="resource-operation resource-text">
        {showsResource && <span class="muted">{resource} </span>}
        {name} <span class="muted small-text">{notes.filter(Boolean).join(", ")}</span>
      </th>
      <Took run={recorded?.latest} />
      <Took run={recorded?.slowest} of={recorded?.runs} />
      <td>
        {recorded ? <Share recorded={recorded} timeoutMs={timeoutMs} /> : <span class="muted">Not recorded</span>}
      </td>
      <td class="number">
        {duration(timeoutMs)} <span class="muted small-text">{SOURCES[timeoutFrom]}</span>
      </td>
      <td>{onFail}</td>
    </tr>
  );
}

function Took({ run, of = 1 }: { run: Run | undefined; of?: number | undefined }) {
  if (run === undefined) return <td class="muted">–</td>;
  return (
    <td class="number">
      {duration(run.durationMs)}{" "}
      <span class="muted small-text">
        on {run.node}
        {of > 1 && `, of ${counted(of, "run")}`}
      </span>
    </td>
  );
}

function Share({ recorded, timeoutMs }: { recorded: NonNullable<TimedOperation["recorded"]>; timeoutMs: number }) {
  const { slowest, margin } = recorded;
  const percent = (100 * slowest.durationMs) / timeoutMs;
  return (
    <span class={`resource-share tone-${TONES[margin]}`}>
      <span class="resource-bar" aria-hidden="true">
        <span style={{ width: `${Math.min(percent, 100)}%` }} />
      </span>
      <span class="number">{percent < 1 ? "< 1" : Math.round(percent)} %</span>
      {margin !== "ample" && <Badge tone={TONES[margin]}>{margin === "near" ? "close" : "too slow"}</Badge>}
    </span>
  );
}
