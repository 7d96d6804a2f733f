// Violation: a node is fenced that has stayed in the cluster, although no agent has failed to stop a service there
// since its boot, and nobody has asked for it. Unlike `needless-fence`, this holds during faults too.

import type { View } from "../../../runtime/kernel/membership/view.ts";
import { nodeState } from "../../../runtime/model/cib/status-section.ts";
import { INCARNATION } from "../../../runtime/services/controller/status/node-states.ts";
import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";

/** Time for the status to catch up with a view. */
const SETTLED_MS = 2_000;

export class FencedWithoutCause implements Checker {
  readonly name = "fenced-without-cause";
  readonly sees = ["fence-cause", "power", "ended", "agent-call", "view", "second", "event"] as const;
  readonly #withCause = new Set<NodeFacts>();
  /** The incarnation of each node that all others have admitted, and none has missed since. */
  readonly #admitted = new Map<NodeFacts, number>();
  /**
   * Its process has crashed, and no coordinator has called an agent there since. On slow disks, the status shows that
   * late.
   */
  readonly #crashed = new Set<NodeFacts>();
  #lastViewMs = 0;

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "fence-cause") this.#withCause.add(seen.node);
    if (seen.seen === "power" && seen.power === "on") this.#withCause.delete(seen.node);
    if (seen.seen === "ended" && !seen.clean) this.#crashed.add(seen.node);
    if (seen.seen === "agent-call") this.#crashed.delete(seen.node);
    if (seen.seen === "view") this.#viewChanged(seen.view, facts);
    if (seen.seen === "second" && facts.nowMs - this.#lastViewMs >= SETTLED_MS) this.#admit(facts);
    if (seen.seen !== "event" || seen.event.code !== "fence-begins" || seen.event.severity === "info") return undefined;

    const target = facts.nodes.find(({ name }) => name === seen.event.node);
    if (target?.life === undefined || this.#admitted.get(target) !== target.life.incarnation) return undefined;
    return this.#withCause.has(target) ? undefined : `no stop has failed on ${target.name}, but ${seen.event.text}`;
  }

  #viewChanged({ members }: View, { nowMs }: Facts): void {
    this.#lastViewMs = nowMs;
    for (const node of [...this.#admitted.keys()])
      if (!members.some(({ id }) => id === node.id)) this.#admitted.delete(node);
  }

  #admit({ members }: Facts): void {
    const running = members.filter(({ life }) => life !== undefined);
    for (const node of running)
      if (node.life !== undefined && !this.#crashed.has(node) && running.every((other) => hasAdmitted(other, node)))
        this.#admitted.set(node, node.life.incarnation);
  }
}

function hasAdmitted({ life }: NodeFacts, node: NodeFacts): boolean {
  const isInView = life?.standing?.established && life.view?.members.some(({ id }) => id === node.id);
  const state = isInView && life.cib ? nodeState(life.cib, `${node.id}`)?.attributes : undefined;
  return (
    state?.[INCARNATION] === `${node.life?.incarnation}` && state["join"] === "member" && state["in_ccm"] !== "false"
  );
}
