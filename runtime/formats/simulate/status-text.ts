// Selects the sections of the status that crm_simulate prints.

import type { Cluster } from "../../services/scheduler/mod.ts";
import { attributeSection } from "../status/attributes.ts";
import { failureSection } from "../status/failures.ts";
import { historySection } from "../status/history.ts";
import { nodeSection } from "../status/nodes.ts";
import { outlineLines } from "../status/outline.ts";
import { resourceSection } from "../status/resource-text.ts";
import { viewOf } from "../status/view.ts";
import type { DetailOptions } from "./details.ts";

export function statusLines(cluster: Cluster, details: DetailOptions, pending: boolean): string[] {
  const view = viewOf(cluster, { release: "3.0", pending });
  const sections = [...nodeSection(view), ...resourceSection(view)];
  if (details.attributes) sections.push(...attributeSection(view));
  if (details.failCounts)
    sections.push(...historySection(view, { operations: false, timing: false }), ...failureSection(view));

  return sections.flatMap((section) => ["", ...outlineLines([section], 1)]).slice(1);
}
