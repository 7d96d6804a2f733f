// Violation: during a routine step on a member, a healthy remote node is declared lost, or its service stops. A drill
// creates this checker.

import type { Checker, NodeFacts, Observation } from "../observations.ts";
import { residentOf } from "../remote/dials.ts";

export class RoutineDisturbs implements Checker {
  readonly name = "routine-disturbs";
  readonly sees = ["resource", "event", "healed"] as const;
  /** The nodes that must notice nothing. */
  readonly nodes: Set<NodeFacts>;

  constructor(nodes: readonly NodeFacts[]) {
    this.nodes = new Set(nodes);
  }

  see(seen: Observation): string | undefined {
    if (seen.seen === "healed") this.nodes.clear();

    if (seen.seen === "resource" && this.nodes.has(seen.node) && seen.resource === residentOf(seen.node.name))
      return `${seen.resource} is ${seen.state} on ${seen.node.name}, which has not failed`;

    if (seen.seen !== "event" || !["remote-lost", "fence-begins"].includes(seen.event.code)) return undefined;
    const { node, text } = seen.event;
    return [...this.nodes].some(({ name }) => name === node) ? `${node} has not failed, but: ${text}` : undefined;
  }
}
