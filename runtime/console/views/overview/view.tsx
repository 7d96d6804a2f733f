// The view "Overview": health, nodes with their resources, problems, replication and current activity.

import type { ClusterStatus } from "../../../model/status/schema.ts";
import {
  ClusterActions,
  CreateFenceDeviceButton,
  CreateResourceButton,
  LeftBehindAction,
} from "../../actions/buttons.tsx";
import { href } from "../../data/route.ts";
import { isNarrow } from "../../data/screen.ts";
import { Command, usePaged } from "../../ui/controls.tsx";
import { duration } from "../../ui/format.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { Badge } from "../../ui/status.tsx";
import { OpenIncidents } from "../timeline/open-incidents.tsx";
import type { ViewProps } from "../view.ts";
import { Activity } from "./activity.tsx";
import { HealthSummary } from "./health.tsx";
import { isDense, NodeCards } from "./node-cards.tsx";
import { Problems } from "./problems.tsx";
import { ReplicationCard } from "./replication.tsx";
import "./overview.css";

export function OverviewView({ snapshot }: ViewProps) {
  const { status, health } = snapshot;
  const isNew = status.resources.every(({ agent }) => agent?.startsWith("stonith:"));
  // In a new cluster, "Get started" already asks for a fence device.
  const shown = snapshot.problems.filter(({ code }) => !isNew || code !== "no-fence-device");
  const problems = <Problems problems={shown} omitted={health.problems - snapshot.problems.length} />;

  // Problems normally go below the node cards, so that the cards do not move as problems come and go. With many nodes
  // or on a narrow screen, they would be out of sight there.
  const hasProblemsFirst = isDense(status) || isNarrow.value;
  // If the left column is crowded, the replication card moves to the right column.
  const isCrowded = (hasProblemsFirst ? 0 : shown.length) + status.leftBehind.length > 1;
  const replication = <ReplicationCard snapshot={snapshot} />;

  return (
    <Page
      title="Overview"
      actions={
        <>
          <ClusterActions />
          {!isNew && <CreateResourceButton />}
        </>
      }
    >
      {isNarrow.value && problems}
      <HealthSummary snapshot={snapshot} />
      <OpenIncidents />
      {isNew && <GettingStarted status={status} />}
      {hasProblemsFirst && !isNarrow.value && problems}
      <NodeCards snapshot={snapshot} />
      <div class="overview-columns">
        <div class="overview-column">
          {!hasProblemsFirst && problems}
          <LeftBehindCard status={status} />
          {!isCrowded && replication}
        </div>
        <div class="overview-column">
          <Activity status={status} />
          {isCrowded && replication}
        </div>
      </div>
    </Page>
  );
}

/** The first steps of a cluster without resources. */
function GettingStarted({ status: { fencing } }: { status: ClusterStatus }) {
  return (
    <Card title="Get started">
      <ol class="overview-steps">
        <li>
          <h3>Add a fence device {fencing.devices > 0 && <Badge tone="good">done</Badge>}</h3>
          <p class="muted">It powers off a lost node, so that no service runs twice.</p>
          <CreateFenceDeviceButton />
          <Command text="systole fence-device create" />
        </li>
        <li>
          <h3>Check the fencing</h3>
          <p class="muted">Each node reads the power state of the others. Nothing is switched.</p>
          <a class="button" href={href("nodes")}>
            Show the readiness
          </a>
          <Command text="systole fencing" />
        </li>
        <li>
          <h3>Create a resource</h3>
          <p class="muted">A virtual IP, a database, or any service that the cluster is to keep running.</p>
          <CreateResourceButton />
          <Command text="systole resource create" />
        </li>
      </ol>
    </Card>
  );
}

const LEFT_BEHIND_PAGE = 5;
const MINUTE_MS = 60_000;

/** Moves, standby and maintenance that are still in effect, each with the way to end it. */
function LeftBehindCard({ status: { leftBehind, epochMs } }: { status: ClusterStatus }) {
  const [shown, more] = usePaged(leftBehind, LEFT_BEHIND_PAGE);
  if (leftBehind.length === 0) return null;
  return (
    <Card title="Left behind" aside={<span class="muted">{leftBehind.length}</span>} flush>
      <ul class="list">
        {shown.map((item) => (
          <li key={item.element ?? item.text} class="overview-left">
            <div>
              <p>
                <strong>{item.text}</strong>
                {item.sinceEpochMs !== undefined && <span class="muted"> for {age(epochMs - item.sinceEpochMs)}</span>}
                {item.reason !== undefined && <span class="muted"> ({item.reason})</span>}
              </p>
              <Command text={item.command} />
            </div>
            <LeftBehindAction item={item} />
          </li>
        ))}
      </ul>
      {more}
    </Card>
  );
}

function age(ms: number): string {
  return ms < MINUTE_MS ? "less than a minute" : duration(ms - (ms % MINUTE_MS));
}
