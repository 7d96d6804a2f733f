// Reports the stray copies that the nodes have found, as one problem for each resource.

import { groupBy } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { straysIn } from "../../model/records/preflight/strays.ts";
import type { ResourceOnNode } from "../../model/status/history.ts";
import type { NodeFacts } from "../../model/status/nodes.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import { problem } from "../table.ts";

export function strayProblems(nodes: readonly NodeFacts[], histories: readonly ResourceOnNode[]): Problem[] {
  const copies = nodes
    .filter(({ state }) => state === "online")
    .flatMap(({ name, nodeState }) => straysIn(nodeState).map((stray) => ({ ...stray, node: name })));

  return [...groupBy(copies, ({ instance }) => baseId(instance))].map(([id, found]) => {
    const active = histories.filter(({ base, activity }) => base === id && activity.role !== "Stopped");
    const others = [...new Set(active.map(({ node }) => node))];
    return problem("stray-copy", id, [...new Set(found.map(({ node }) => node))], others, found[0]?.reason);
  });
}
