// Finds the problems of work in progress: a loop of transitions, rollouts (the replacement of a bundle's replicas),
// changes of the members, `systole patch`, and new addresses of remote nodes.

import type { Element } from "../../kernel/cib/element.ts";
import { keptAddress, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { patchFailure } from "../../model/records/patch-turn.ts";
import { publishedRollouts } from "../../model/records/rollouts.ts";
import { pendingRosterChanges } from "../../model/records/roster.ts";
import { loopingResources } from "../../model/records/transition-loop.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus, NodeStatus } from "../../model/status/schema.ts";
import { problem } from "../table.ts";

export function workProblems(cib: Element, { nodes, epochMs }: ClusterStatus): Problem[] {
  const looping = loopingResources(nodes);
  const halt = patchFailure(cib, epochMs);
  return [
    ...(looping === undefined ? [] : [problem("transition-loop", looping)]),
    ...rolloutProblems(nodes),
    ...pendingRosterChanges(cib).map((text) => problem("roster-pending", text)),
    ...(halt === undefined ? [] : [problem("patch-halted", halt)]),
    ...addressProblems(cib),
  ];
}

export function rolloutProblems(nodes: readonly NodeStatus[]): Problem[] {
  return publishedRollouts(nodes).map(({ bundle, state, text }) => problem(`rollout-${state}`, bundle, text));
}

function addressProblems(cib: Element): Problem[] {
  return [...remoteNodes(cib).keys()].flatMap((name) => {
    const kept = keptAddress(cib, name);
    return kept === undefined ? [] : problem("remote-address-pending", name, kept.server, kept.port);
  });
}
