// Shows in the status what the nodes have found in a maintenance, in place of what their histories say.

import { baseId } from "../cib/resources.ts";
import { sightingsIn } from "../records/preflight/sightings.ts";
import type { Configured } from "./configured.ts";
import type { ResourceOnNode } from "./history.ts";
import type { NodeFacts } from "./nodes.ts";

const BY_HAND = { failed: false, blocked: false, detail: "changed by hand" };
const NO_FAILURES = {
  failedOperations: [],
  hasFailures: false,
  isExcluded: false,
  needsFence: false,
  awaitsFence: false,
};

export function withSightings(
  histories: readonly ResourceOnNode[],
  nodes: readonly NodeFacts[],
  configured: Configured,
): readonly ResourceOnNode[] {
  const changed = nodes
    .flatMap(({ state, nodeState }) => (state === "online" ? sightingsIn(nodeState) : []))
    .filter(({ isChanged }) => isChanged);
  if (changed.length === 0) return histories;

  const replaced = new Set(changed.map(({ node, instance }) => `${node} ${instance}`));
  const found = changed.flatMap(({ node, instance: id, state }): ResourceOnNode[] => {
    const base = baseId(id);
    const primitive = configured.primitives.get(base);
    if (primitive === undefined || state === "stopped") return [];

    const running = primitive.promotable ? "Unpromoted" : "Started";
    const role = state === "promoted" ? "Promoted" : running;
    const activity = { node, role, ...(id !== base && { instance: id }), ...BY_HAND } as const;
    return [{ id, base, agent: primitive.agent, node, activity, ...NO_FAILURES }];
  });
  return [...histories.filter(({ node, id }) => !replaced.has(`${node} ${id}`)), ...found];
}
