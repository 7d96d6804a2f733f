// Violation: a machine regains storage access without a reboot, after a service that it ran when it was cut off has
// been recovered elsewhere. Its unwritten data could overwrite newer data.

import { singleResources } from "../configuration.ts";
import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";
import { serviceOf } from "../resources/definitions.ts";

interface CutOff {
  readonly ran: ReadonlySet<string>;
  /** Which of these was recovered, and where. */
  recovery: string | undefined;
}

export class UnfencedWithoutReboot implements Checker {
  readonly name = "unfenced-without-reboot";
  readonly sees = ["access", "power", "standing", "agent-call"] as const;
  readonly #cutOff = new Map<NodeFacts, CutOff>();

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "power") this.#cutOff.delete(seen.node);
    else if (seen.seen === "standing") {
      // Back in time: the cluster may never have learnt of the cut.
      const isBack = seen.standing.established && seen.standing.primary;
      if (isBack && this.#cutOff.get(seen.node)?.recovery === undefined) this.#cutOff.delete(seen.node);
    } else if (seen.seen === "agent-call" && seen.call.verb === "start")
      this.#started(seen.node, serviceOf(seen.resource));
    if (seen.seen !== "access") return undefined;
    const { node, hasAccess } = seen;
    const recovery = this.#cutOff.get(node)?.recovery;
    this.#cutOff.delete(node);
    if (hasAccess) return recovery && `${node.name} is unfenced without a reboot, after ${recovery}`;
    const ran = singleResources(facts.dials).filter((resource) => node.state(resource) !== "stopped");
    this.#cutOff.set(node, { ran: new Set(ran), recovery: undefined });
    return undefined;
  }

  #started(starter: NodeFacts, resource: string): void {
    for (const [node, cutOff] of this.#cutOff) {
      const isMember = starter.life?.standing?.view.members.some(({ id }) => id === node.id) === true;
      if (cutOff.ran.has(resource) && !isMember) cutOff.recovery ??= `its ${resource} was recovered on ${starter.name}`;
    }
  }
}
