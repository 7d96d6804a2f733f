// Violation: with no-quorum-policy "stop", a node in a minority view keeps running resources for long without trying to
// stop them. Exceptions:
// - A node with a failed stop must be fenced, and by Pacemaker's rules the fence implies its other stops. An isolated
//   node cannot fence itself.
// - A restarted node is not admitted before its earlier incarnation is fenced, which a minority may not do.
// - A mandatory order makes the stop wait for a resource that may run on a lost node. That needs a fence, in
//   Pacemaker's plan too.

import { childNamed, childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { singleResources } from "../configuration.ts";
import { changesModes } from "../dials.ts";
import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";
import { primitivesOf, serviceOf } from "../resources/definitions.ts";
import { isUnmanaged } from "./unmanaged.ts";

/** Time allowed for a minority to form, probe its resources and stop them in order. */
const BOUND_MS = 45_000;

export class MinorityKeepsRunning implements Checker {
  readonly name = "minority-keeps-running";
  readonly sees = ["agent-call", "view", "second"] as const;
  /** Since when each node has been in minority views, within one incarnation. */
  readonly #since = new Map<NodeFacts, { readonly incarnation: number; readonly atMs: number }>();
  /** NODE INCARNATION RESOURCE: an agent was called for it. */
  readonly #handled = new Set<string>();
  /** NODE RESOURCE: time of the last stop attempt. */
  readonly #stopped = new Map<string, number>();
  /** NODE RESOURCE: when an order last kept it from being stopped. */
  readonly #held = new Map<string, number>();

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "agent-call") {
      this.#handled.add(`${seen.node.name} ${seen.incarnation} ${serviceOf(seen.resource)}`);
      if (seen.call.verb === "stop") this.#stopped.set(`${seen.node.name} ${serviceOf(seen.resource)}`, facts.nowMs);
    } else if (seen.seen === "view") {
      const minority = seen.view.members.length * 2 <= facts.dials.nodes;
      const known = this.#since.get(seen.node);
      if (!minority) this.#since.delete(seen.node);
      else if (known?.incarnation !== seen.incarnation)
        this.#since.set(seen.node, { incarnation: seen.incarnation, atMs: facts.nowMs });
    } else if (seen.seen === "second") {
      for (const [node, since] of this.#since) {
        const wrong = this.#check(node, since, facts);
        if (wrong !== undefined) return wrong;
      }
    }
    return undefined;
  }

  #check(node: NodeFacts, since: { incarnation: number; atMs: number }, facts: Facts): string | undefined {
    const { life } = node;
    if (facts.dials.noQuorumPolicy !== "stop" || facts.dials.nodes === 2) return undefined;
    // A half may hold the tie-breaker, and where votes change, few nodes may have the majority.
    const { setup, votesIntervalMs } = facts.dials;
    const votesChange = votesIntervalMs !== undefined || facts.fewestVoters < facts.dials.nodes;
    if ((setup.quorum !== "majority" || votesChange || changesModes(facts.dials)) && life?.standing?.quorate === true) {
      this.#since.set(node, { ...since, atMs: facts.nowMs });
      return undefined;
    }
    if (life?.incarnation !== since.incarnation || life.runningSinceMs === undefined) return undefined;
    if (life.cib !== undefined && (isUnmanaged(life.cib, node) || waitsForItsFence(life.cib, node))) {
      // After that, it gets the full time to stop its resources.
      this.#since.set(node, { ...since, atMs: facts.nowMs });
      return undefined;
    }
    const sinceMs = Math.max(since.atMs, life.runningSinceMs);
    if (facts.nowMs - sinceMs < BOUND_MS || life.cib === undefined) return undefined;
    const single = new Set(singleResources(facts.dials));
    for (const resource of node.active()) {
      if (!single.has(resource) || !this.#handled.has(`${node.name} ${life.incarnation} ${resource}`)) continue;
      const name = `${node.name} ${resource}`;
      if ((this.#stopped.get(name) ?? Number.NEGATIVE_INFINITY) >= sinceMs) continue;
      if (waitsForLostNode(life.cib, resource)) this.#held.set(name, facts.nowMs);
      // The node that blocked it may have just returned.
      if (facts.nowMs - (this.#held.get(name) ?? Number.NEGATIVE_INFINITY) < BOUND_MS) continue;
      this.#since.delete(node);
      return `${node.name} has been without a majority for ${Math.round(facts.nowMs - sinceMs)} ms and lets ${resource} run`;
    }
    return undefined;
  }
}

/** The status shows this member as lost, or the last operation of one of its resources is a failed stop. */
function waitsForItsFence(cib: Element, node: NodeFacts): boolean {
  const state = childNamed(childNamed(cib, "status"), "node_state", `${node.id}`);
  if (state !== undefined && isLost(state)) return true;
  return [...lastOperations(state).values()].some(
    (last) => last["operation"] === "stop" && last["rc-code"] !== "0" && last["op-status"] !== "-1",
  );
}

function isLost({ attributes }: Element): boolean {
  return attributes["in_ccm"] === "false" && attributes["expected"] === "member";
}

/** A mandatory order stops another resource first, and the status says that a lost node may run that resource. */
function waitsForLostNode(cib: Element, service: string): boolean {
  const resource = primitivesOf(cib).get(service)?.attributes["id"] ?? service;
  const orders = childrenNamed(childNamed(childNamed(cib, "configuration"), "constraints"), "rsc_order");
  const lost = childrenNamed(childNamed(cib, "status"), "node_state").filter(isLost);
  return orders.some(({ attributes: { first, then: other, kind = "Mandatory" } }) => {
    if (first !== resource || other === undefined || kind !== "Mandatory") return false;
    return lost.some((state) => {
      const last = lastOperations(state).get(other);
      return last !== undefined && !showsStopped(last);
    });
  });
}

/** It was stopped, or found not to run. */
function showsStopped({ operation, "rc-code": rc }: Element["attributes"]): boolean {
  return (operation === "stop" && rc === "0") || (operation === "monitor" && rc === "7");
}

/** The last operation of each resource on a node. */
function lastOperations(state: Element | undefined): Map<string, Element["attributes"]> {
  const resources = childNamed(childNamed(state, "lrm"), "lrm_resources");
  const last = new Map<string, Element["attributes"]>();
  for (const resource of childrenNamed(resources, "lrm_resource")) {
    const id = resource.attributes["id"] ?? "";
    const operation = childNamed(resource, "lrm_rsc_op", `${id}_last_0`);
    if (operation !== undefined) last.set(id, operation.attributes);
  }
  return last;
}
