// Reports stray copies: services that a node has found running although the cluster has them stopped there. Each
// resource gets one problem.

import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { straysIn } from "../../model/records/preflight/strays.ts";
import { withMembers } from "../../model/status/kinds.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { problem } from "../table.ts";

export function strayProblems(cib: Element, { nodes, resources }: ClusterStatus): Problem[] {
  const copies = nodes
    .filter(({ state }) => state === "online")
    .flatMap(({ name }) => straysIn(findNodeState(cib, name)).map((stray) => ({ ...stray, node: name })));

  return [...groupBy(copies, ({ instance }) => baseId(instance))].map(([id, found]) => {
    const activities = resources
      .flatMap(withMembers)
      .flatMap((resource) => (resource.id === id ? resource.activities : []));
    const others = [...new Set(activities.filter(({ role }) => role !== "Stopped").map(({ node }) => node))];
    return problem("stray-copy", id, [...new Set(found.map(({ node }) => node))], others, found[0]?.reason);
  });
}
