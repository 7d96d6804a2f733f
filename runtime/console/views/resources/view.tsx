// The view "Resources": the list, or one resource.

import type { ViewProps } from "../view.ts";
import { ResourceList } from "./list.tsx";
import { ResourcePage } from "./page.tsx";
import "./resources.css";

export function ResourcesView({ route, snapshot }: ViewProps) {
  return route.id === undefined ? (
    <ResourceList route={route} snapshot={snapshot} />
  ) : (
    <ResourcePage id={route.id} snapshot={snapshot} />
  );
}
