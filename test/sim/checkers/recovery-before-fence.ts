// Violation: a resource is started while a lost machine that ran it has been neither fenced nor seen again. This counts
// even if that machine has stopped it meanwhile, because the cluster cannot know.

import type { Incarnation, NodeId } from "../../../runtime/kernel/membership/view.ts";
import { singleResources } from "../configuration.ts";
import { type Checker, canWrite, type Facts, type NodeFacts, type Observation } from "../observations.ts";
import { serviceOf } from "../resources/definitions.ts";
import { usesWatchdogs } from "../setups.ts";

export class RecoveryBeforeFence implements Checker {
  readonly name = "recovery-before-fence";
  readonly sees = ["power", "access", "ended", "standing", "event", "remote-attached", "agent-call"] as const;
  /**
   * The resources of a machine when a primary view was established without it, and its last incarnation in a primary
   * view.
   */
  readonly #held = new Map<NodeFacts, { readonly resources: ReadonlySet<string>; readonly incarnation: Incarnation }>();
  readonly #member = new Map<NodeId, Incarnation>();
  #single: ReadonlySet<string> | undefined;

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "power" || (seen.seen === "access" && !seen.hasAccess)) this.#held.delete(seen.node);
    // A node that leaves cleanly has stopped everything (see left-while-active). That covers only the incarnation that
    // leaves.
    if (seen.seen === "ended" && seen.clean && this.#held.get(seen.node)?.incarnation === seen.incarnation) {
      this.#held.delete(seen.node);
    }
    if (seen.seen === "standing" && seen.standing.established && seen.standing.primary) {
      const members = new Map(seen.standing.view.members.map((member) => [member.id, member.incarnation]));
      for (const [id, incarnation] of members) this.#member.set(id, incarnation);
      for (const node of facts.nodes) {
        if (members.has(node.id)) this.#held.delete(node);
        else if (canWrite(facts, node) && !this.#held.has(node)) {
          this.#held.set(node, { resources: new Set(node.active()), incarnation: this.#member.get(node.id) ?? 0 });
        }
      }
    }
    if (seen.seen === "remote-attached") this.#held.delete(seen.node);
    if (seen.seen === "event" && seen.event.code === "remote-lost" && seen.node.life?.standing?.primary === true) {
      const lost = facts.remotes?.find(({ name }) => name === seen.event.node);
      if (lost !== undefined) this.#held.set(lost, { resources: new Set(lost.active()), incarnation: 0 });
    }
    if (seen.seen !== "agent-call" || seen.call.verb !== "start") return undefined;
    const service = serviceOf(seen.resource);
    this.#single ??= new Set(singleResources(facts.dials));
    if (!this.#single.has(service)) return undefined;
    for (const [node, held] of this.#held) {
      // A node that is fenced by its own watchdog may have stopped everything instead.
      const isStopped = usesWatchdogs(facts.dials.setup) && !node.active().includes(service);
      if (node.power === "on" && node !== seen.node && held.resources.has(service) && !isStopped) {
        return `${seen.node.name} starts ${service}; ${node.name} ran it when it was lost and has not been off since`;
      }
    }
    return undefined;
  }
}
