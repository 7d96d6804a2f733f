// The sections of the console, and the view that a route selects.

import type { ComponentChild } from "preact";
import type { Snapshot } from "../../web/contract.ts";
import type { Route } from "../data/route.ts";
import type { IconName } from "../ui/icon.tsx";
import { Page } from "../ui/layout.tsx";
import { Empty } from "../ui/status.tsx";
import { ChangesView } from "../views/changes/view.tsx";
import { NodesView } from "../views/nodes/view.tsx";
import { OverviewView } from "../views/overview/view.tsx";
import { PluginsView } from "../views/plugins/view.tsx";
import { ResourcesView } from "../views/resources/view.tsx";
import { TimelineView } from "../views/timeline/view.tsx";
import type { ViewProps } from "../views/view.ts";
import { WhatIfView } from "../views/what-if/view.tsx";

interface Section {
  /** The first is linked in the navigation. */
  readonly paths: readonly [string, ...string[]];
  readonly title: string;
  readonly icon: IconName;
  readonly View: (props: ViewProps) => ComponentChild;
}

export const SECTIONS: readonly Section[] = [
  { paths: [""], title: "Overview", icon: "overview", View: OverviewView },
  { paths: ["resources"], title: "Resources", icon: "resource", View: ResourcesView },
  { paths: ["nodes"], title: "Nodes and fencing", icon: "node", View: NodesView },
  { paths: ["timeline", "incidents"], title: "Timeline", icon: "clock", View: TimelineView },
  { paths: ["what-if"], title: "What if", icon: "branch", View: WhatIfView },
  { paths: ["changes"], title: "Changes", icon: "changes", View: ChangesView },
  { paths: ["plugins"], title: "Plugins", icon: "plugin", View: PluginsView },
];

export function CurrentView({ route, snapshot }: { route: Route; snapshot: Snapshot }) {
  const section = SECTIONS.find(({ paths }) => paths.includes(route.section));
  if (section !== undefined) return <section.View route={route} snapshot={snapshot} />;
  return (
    <Page title="Not found">
      <Empty icon="search" title="The console has no such page." />
    </Page>
  );
}
