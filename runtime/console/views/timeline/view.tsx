// The view "Timeline": the incidents, the availability of the services, and below them the events of all nodes.

import { Page } from "../../ui/layout.tsx";
import type { ViewProps } from "../view.ts";
import { Availability } from "./availability.tsx";
import { Events } from "./events.tsx";
import { IncidentView } from "./incident.tsx";
import { IncidentList } from "./incident-list.tsx";
import "./timeline.css";

export function TimelineView({ route, snapshot }: ViewProps) {
  if (route.section === "incidents") return <IncidentView id={route.id ?? "last"} />;
  return (
    <Page title="Timeline" subtitle="What happened on all nodes, newest first.">
      <IncidentList />
      <Availability search={route.search} />
      <Events search={route.search} status={snapshot.status} />
    </Page>
  );
}
