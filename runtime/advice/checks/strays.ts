// Reports stray copies: services that a node has found running although the cluster has them stopped there. Each
// resource gets one problem.

import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { reportedCopiesIn } from "../../model/records/preflight/sightings.ts";
import { withMembers } from "../../model/status/kinds.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { problem } from "../table.ts";

export function strayProblems(cib: Element, { nodes, resources }: ClusterStatus): Problem[] {
  const copies = nodes
    .filter(({ state }) => state === "online")
    .flatMap(({ name }) => reportedCopiesIn(cib, findNodeState(cib, name)).map((stray) => ({ ...stray, node: name })));

  return [...groupBy(copies, ({ instance }) => baseId(instance))].map(([id, found]) => {
    const activities = resources
      .flatMap(withMembers)
      .flatMap((resource) => (resource.id === id ? resource.activities : []));
    const nodes = [...new Set(found.map(({ node }) => node))];
    const isPrimary = activities.some(({ node, role }) => role === "Promoted" && nodes.includes(node));
    const rivals = activities.filter(({ role }) => (isPrimary ? role === "Promoted" : role !== "Stopped"));
    const others = [...new Set(rivals.map(({ node }) => node))].filter((node) => !nodes.includes(node));
    return problem("stray-copy", id, nodes, others, found[0]?.reason, isPrimary);
  });
}
