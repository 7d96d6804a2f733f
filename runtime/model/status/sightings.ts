// Shows in the status what the nodes have found in a maintenance, in place of what their histories say.

import { given } from "../../kernel/objects.ts";
import { sightingsIn } from "../records/preflight/sightings.ts";
import type { Configured } from "./configured.ts";
import type { ResourceOnNode } from "./history.ts";
import type { NodeFacts } from "./nodes.ts";

const DETAIL = "changed by hand";

export function withSightings(
  histories: readonly ResourceOnNode[],
  nodes: readonly NodeFacts[],
  configured: Configured,
): readonly ResourceOnNode[] {
  const changed = nodes
    .flatMap(({ state, nodeState }) => (state === "online" ? sightingsIn(nodeState) : []))
    .filter(({ isChanged }) => isChanged);
  if (changed.length === 0) return histories;

  const states = new Map(changed.map(({ node, instance, state }) => [`${node} ${instance}`, state]));
  return histories.map((history) => {
    const { node, id, base, activity } = history;
    const state = states.get(`${node} ${id}`);
    if (state === undefined) return history;

    const running = configured.primitives.get(base)?.promotable ? "Unpromoted" : "Started";
    const role = ({ stopped: "Stopped", running, promoted: "Promoted" } as const)[state];
    const instance = given({ instance: activity.instance });
    return { ...history, activity: { node, role, ...instance, failed: false, blocked: false, detail: DETAIL } };
  });
}
