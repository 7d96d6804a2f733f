// The view "Overview": health, nodes with their resources, problems, replication and current activity.

import { ClusterActions, CreateResourceButton } from "../../actions/buttons.tsx";
import { isNarrow } from "../../data/screen.ts";
import { Page } from "../../ui/layout.tsx";
import { OpenIncidents } from "../timeline/open-incidents.tsx";
import type { ViewProps } from "../view.ts";
import { Activity } from "./activity.tsx";
import { GettingStarted } from "./getting-started.tsx";
import { HealthSummary } from "./health.tsx";
import { LeftBehindCard } from "./left-behind.tsx";
import { isDense, NodeCards } from "./node-cards.tsx";
import { Problems } from "./problems.tsx";
import { ReplicationCard } from "./replication.tsx";
import "./overview.css";

export function OverviewView({ snapshot }: ViewProps) {
  const { status, health } = snapshot;
  const isNew = status.resources.every(({ agent }) => agent?.startsWith("stonith:"));
  // The first step of a new cluster says the same.
  const shown = snapshot.problems.filter(({ code }) => !isNew || code !== "no-fence-device");
  const problems = <Problems problems={shown} omitted={health.problems - snapshot.problems.length} />;

  // A few cards stay in place while problems come and go. Many would push the problems off the screen.
  const hasProblemsFirst = isDense(status) || isNarrow.value;
  // Balances the two columns.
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
