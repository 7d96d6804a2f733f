// Violation: an agent has finished a state-changing action and the node stays in one view for long, but the status
// still shows the earlier state or the action as pending. An unclean node is exempt: its results are not recorded,
// because the status takes all its resources for active until its fence.

import { childNamed, childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { UNCLEAN } from "../../../runtime/services/controller/status/node-states.ts";
import { baseName } from "../../../runtime/sim/environment.ts";
import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";
import { digestOf } from "./hash.ts";

/** In a stable view, the result must reach the status within this time. */
const BOUND_MS = 30_000;
/** Modulus of the combined digest of several histories: products with 31 stay exact integers. */
const HISTORIES = 2 ** 47;
const CHANGING = new Set(["start", "stop", "promote", "demote"]);

interface Action {
  readonly node: NodeFacts;
  readonly incarnation: number;
  readonly resource: string;
  readonly verb: string;
  /** Digest of the history when the action began. */
  readonly before: number;
  endedMs: number | undefined;
  /** The history has changed since; it may have been cleaned up afterwards. */
  heard: boolean;
}

export class ActionUnheard implements Checker {
  readonly name = "action-unheard";
  readonly sees = ["view", "agent-call", "agent-answer", "second"] as const;
  /** NODE RESOURCE: the last action of each. */
  readonly #actions = new Map<string, Action>();
  /** When each node came into its present view. */
  readonly #viewSince = new Map<NodeFacts, number>();

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "view") this.#viewSince.set(seen.node, facts.nowMs);
    else if (seen.seen === "agent-call" && CHANGING.has(seen.call.verb)) {
      const { node, incarnation, resource, call } = seen;
      const before = historyOf(node.life?.cib, node, resource).digest;
      const action = { node, incarnation, resource, verb: call.verb, before, endedMs: undefined, heard: false };
      this.#actions.set(`${node.name} ${resource}`, action);
    } else if (seen.seen === "agent-answer") {
      // Monitors count too: the action is not over while the node still verifies its result.
      const action = this.#actions.get(`${seen.node.name} ${seen.resource}`);
      if (action !== undefined) action.endedMs = facts.nowMs;
    } else if (seen.seen === "second") return this.#check(facts);
    return undefined;
  }

  #check(facts: Facts): string | undefined {
    for (const [key, action] of this.#actions) {
      const { node, incarnation, resource, endedMs, before } = action;
      const { life } = node;
      if (life?.incarnation !== incarnation) {
        this.#actions.delete(key);
        continue;
      }
      if (!action.heard) {
        const history = historyOf(life.cib, node, resource);
        // After a change of the agent, the history is deleted with the result of the stop.
        const isDeleted = action.verb === "stop" && history.digest === 0;
        action.heard = isDeleted || (history.digest !== before && !history.pending);
      }
      if (action.heard && endedMs !== undefined) {
        this.#actions.delete(key);
        continue;
      }
      if (endedMs === undefined || life.runningSinceMs === undefined || life.standing?.established !== true) continue;
      if (isUnclean(life.cib, node)) continue;
      const others = facts.nodes.filter((other) => other.life?.view?.members.some(({ id }) => id === node.id) === true);
      if (others.some((other) => other.life?.runningSinceMs === undefined)) continue;
      const undisturbed = [...others.map((other) => this.#viewSince.get(other) ?? 0), endedMs, life.runningSinceMs];
      if (facts.nowMs - Math.max(...undisturbed) < BOUND_MS) continue;
      this.#actions.delete(key);
      return `${node.name} has done ${action.verb} of ${resource}, and the status does not know of it after ${BOUND_MS} ms`;
    }
    return undefined;
  }
}

function stateOf(cib: Element | undefined, node: NodeFacts): Element | undefined {
  return cib === undefined ? undefined : childNamed(childNamed(cib, "status"), "node_state", `${node.id}`);
}

function isUnclean(cib: Element | undefined, node: NodeFacts): boolean {
  return Object.entries(UNCLEAN).every(([name, value]) => stateOf(cib, node)?.attributes[name] === value);
}

/** The history of a resource on a node; for a clone, of all its instances. */
function historyOf(cib: Element | undefined, node: NodeFacts, resource: string): { digest: number; pending: boolean } {
  const state = stateOf(cib, node);
  const resources = childrenNamed(childNamed(childNamed(state, "lrm"), "lrm_resources"), "lrm_resource");
  let digest = 0;
  let pending = false;
  for (const history of resources) {
    if (baseName(history.attributes["id"] ?? "") !== resource) continue;
    digest = (digest * 31 + digestOf(history)) % HISTORIES;
    pending ||= history.children.some((entry) => entry.attributes["op-status"] === "-1");
  }
  return { digest, pending };
}
