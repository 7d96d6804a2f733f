// The part of a node's report that says which nodes are members.

import { runsServices } from "../../kernel/quorum/unfenced.ts";
import type { ApiResult, StatusReport } from "../../protocol/control/schema.ts";

export function membershipOf({ node, nodes, standing }: StatusReport): ApiResult<"membership"> {
  const members = new Set(standing?.view.members.map(({ id }) => id));
  return {
    name: node.name,
    nodes: nodes.map(({ id, name }) => ({ id, name, member: members.has(id) })),
    quorate: runsServices(standing),
  };
}
