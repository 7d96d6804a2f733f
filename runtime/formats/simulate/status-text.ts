// Formats the status of nodes and resources as crm_simulate does.

import type { Cluster } from "../../services/scheduler/mod.ts";
import { nodeSection } from "../status/nodes.ts";
import { outlineLines } from "../status/outline.ts";
import { resourceSection } from "../status/resource-text.ts";
import { viewOf } from "../status/view.ts";

export function statusLines(cluster: Cluster, pending: boolean): string[] {
  const view = viewOf(cluster, { release: "3.0", pending });
  const nodes = outlineLines(nodeSection(view), 1);
  return [...nodes, ...(nodes.length === 0 ? [] : [""]), ...outlineLines(resourceSection(view), 1)];
}
