// The fence devices with their levels, and the fencing history.

import type { ClusterStatus, FencingRecord, ResourceStatus } from "../../../model/status/schema.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { NodeLink, ResourceLink, usePaged } from "../../ui/controls.tsx";
import { duration, Time } from "../../ui/format.tsx";
import { Card, Table } from "../../ui/layout.tsx";
import { ResourceState } from "../../ui/states.tsx";
import { Badge, Empty } from "../../ui/status.tsx";
import type { Topology } from "./topology.ts";

const DEVICE_CLASS = "stonith:";
const PAGE = 8;
const TONES = { pending: "busy", done: "good", failed: "bad" } as const;

function devicesIn(resources: readonly ResourceStatus[]): ResourceStatus[] {
  return resources.flatMap((resource) =>
    resource.agent?.startsWith(DEVICE_CLASS) ? [resource] : devicesIn(resource.members),
  );
}

export function FenceDevices({ snapshot, levels }: { snapshot: Snapshot; levels: Topology["levels"] | undefined }) {
  const [devices, more] = usePaged(devicesIn(snapshot.status.resources), PAGE);
  return (
    <Card title="Fence devices" flush>
      {devices.length === 0 ? (
        <Empty icon="power" title="No fence device is configured." />
      ) : (
        <Table label="Table of fence devices" columns={["Device", "Type", "State", "Monitored by"]}>
          {devices.map(({ id, agent, activities }) => (
            <tr key={id}>
              <th scope="row">
                <ResourceLink id={id} />
              </th>
              <td class="muted">{agent?.slice(DEVICE_CLASS.length)}</td>
              <td>
                <ResourceState states={snapshot.states} id={id} />
              </td>
              <td>{activities.map(({ node }) => node).join(", ")}</td>
            </tr>
          ))}
        </Table>
      )}
      {more}
      {levels !== undefined && devices.length > 0 && <Levels levels={levels} />}
    </Card>
  );
}

function Levels({ levels }: { levels: Topology["levels"] }) {
  const [shown, more] = usePaged(levels, PAGE);
  if (levels.length === 0)
    return <p class="nodes-note muted small-text">No fencing levels: any device that serves a node may fence it.</p>;

  return (
    <div class="nodes-levels">
      <Table label="Table of fencing levels" columns={["Target", "Level", "Devices, all of which must succeed"]}>
        {shown.map(({ id, target, level, devices }) => (
          <tr key={id}>
            <th scope="row">{target}</th>
            <td class="number">{level}</td>
            <td>
              <span class="row">
                {devices.map((device) => (
                  <ResourceLink key={device} id={device} />
                ))}
              </span>
            </td>
          </tr>
        ))}
      </Table>
      {more}
    </div>
  );
}

interface Attempts {
  /** The latest of the attempts. */
  readonly record: FencingRecord;
  count: number;
}

/** Newest first. Retries that failed in the same way are one entry. */
function attemptsOf(records: readonly FencingRecord[]): Attempts[] {
  const keyOf = ({ target, action, state, device, text }: FencingRecord) =>
    [target, action, state, device, text].join();
  const attempts: Attempts[] = [];
  for (const record of records.toReversed()) {
    const newer = attempts.at(-1);
    if (record.state === "failed" && newer !== undefined && keyOf(newer.record) === keyOf(record)) newer.count += 1;
    else attempts.push({ record, count: 1 });
  }
  return attempts;
}

/** `only` selects one target. */
export function FencingHistory({ status, only }: { status: ClusterStatus; only?: string }) {
  const records = status.fencingHistory.filter(({ target }) => only === undefined || target === only);
  const [shown, more] = usePaged(attemptsOf(records), PAGE);
  return (
    <Card title="Fencing history" flush>
      {shown.length === 0 && (
        <Empty
          icon="clock"
          title={`${status.localNode ?? "This node"} knows of no fence${only === undefined ? "" : ` of ${only}`}.`}
        />
      )}
      <ul class="list">
        {shown.map(({ record, count }) => (
          <FenceItem key={`${record.epochMs} ${record.target} ${record.state}`} record={record} count={count} />
        ))}
      </ul>
      {more}
    </Card>
  );
}

function FenceItem({ record, count }: Attempts) {
  const { target, action, state, device, by, epochMs, durationMs, text, cause } = record;
  const details = [
    count > 1 && `${count} times`,
    device && `through ${device}`,
    by && `by ${by}`,
    durationMs && `in ${duration(durationMs)}`,
  ];
  // The text of a failed record is the failure; that of the others is the cause.
  const causeText = cause?.text ?? (state === "failed" ? undefined : text);

  return (
    <li>
      <div class="row">
        <NodeLink name={target} />
        <Badge tone={TONES[state]}>
          {action}: {state}
        </Badge>
        <span class="muted nodes-grow">{details.filter(Boolean).join(", ")}</span>
        <span class="muted">
          <Time epochMs={epochMs} />
        </span>
      </div>
      {state === "failed" && text !== undefined && <p>Failure: {text}</p>}
      {causeText !== undefined && <p class="muted">Cause: {causeText}</p>}
    </li>
  );
}
