// Violation: a service is active twice, or promoted on two machines, whatever its resource is called. With storage
// fencing, only machines with access count.

import { singleResources } from "../configuration.ts";
import { type Checker, canWrite, type Facts, machinesOf, type Observation } from "../observations.ts";
import { PROMOTABLE } from "../resources/definitions.ts";

export class ActiveTwice implements Checker {
  readonly name = "active-twice";
  readonly sees = ["resource", "access"] as const;
  #single: ReadonlySet<string> | undefined;
  readonly #reported = new Set<string>();

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "resource" && (seen.copies ?? 1) > 1) return `${seen.resource} runs twice on ${seen.node.name}`;
    if (seen.seen === "resource") return this.#check(seen.resource, facts);
    if (seen.seen !== "access") return undefined;
    return seen.node
      .active()
      .map((resource) => this.#check(resource, facts))
      .find((wrong) => wrong !== undefined);
  }

  #check(resource: string, facts: Facts): string | undefined {
    this.#single ??= new Set(singleResources(facts.dials));
    const single = this.#single.has(resource);
    if (!single && resource !== PROMOTABLE) return undefined;
    const where = machinesOf(facts).filter((node) => {
      const state = node.state(resource);
      return canWrite(facts, node) && (single ? state !== "stopped" : state === "promoted");
    });
    if (where.length < 2) {
      this.#reported.delete(resource);
      return undefined;
    }
    if (this.#reported.has(resource)) return undefined;
    this.#reported.add(resource);
    return `${resource} is ${single ? "active" : "promoted"} on ${where.map((node) => node.name).join(" and ")}`;
  }
}
