// Violation: a node leaves cleanly while it still runs a resource that it has handled, or that ran when its incarnation
// began. The others will start it without a fence. (A late start by a call of an earlier incarnation does not count.)
// In maintenance nothing is stopped, and the status records what stays.

import { remoteNodes } from "../../../runtime/model/cib/remote-nodes.ts";
import { CLONED, singleResources } from "../configuration.ts";
import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";
import { PROMOTABLE, serviceOf } from "../resources/definitions.ts";
import { isUnmanaged } from "./unmanaged.ts";

export class LeftWhileActive implements Checker {
  readonly name = "left-while-active";
  readonly sees = ["started", "resource", "agent-call", "cib", "ended"] as const;

  /** NODE INCARNATION RESOURCE: an agent was called for it. */
  readonly #handled = new Set<string>();

  /** Resources that have run since before the current incarnation. */
  readonly #found = new Map<NodeFacts, Set<string>>();

  /** Nodes that were in maintenance by the last CIB they knew. */
  readonly #unmanaged = new Set<NodeFacts>();
  /** The machines of the guests that each node knows to be in maintenance. */
  readonly #heldMachines = new Map<NodeFacts, ReadonlySet<string>>();

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "cib") {
      if (isUnmanaged(seen.cib, seen.node)) this.#unmanaged.add(seen.node);
      else this.#unmanaged.delete(seen.node);

      for (const remote of facts.remotes ?? []) {
        if (isUnmanaged(seen.cib, { id: remote.name })) this.#unmanaged.add(remote);
        else this.#unmanaged.delete(remote);
      }

      const guests = [...remoteNodes(seen.cib).values()].filter(({ name }) => isUnmanaged(seen.cib, { id: name }));
      this.#heldMachines.set(seen.node, new Set(guests.flatMap(({ host }) => host ?? [])));
    }
    if (seen.seen === "started") this.#found.set(seen.node, new Set(seen.node.active()));
    if (seen.seen === "resource" && seen.state === "stopped") this.#found.get(seen.node)?.delete(seen.resource);
    if (seen.seen === "agent-call")
      this.#handled.add(`${seen.node.name} ${seen.incarnation} ${serviceOf(seen.resource)}`);
    if (seen.seen !== "ended" || !seen.clean || this.#unmanaged.has(seen.node)) return undefined;
    const known = new Set([...singleResources(facts.dials), CLONED, PROMOTABLE]);
    const found = this.#found.get(seen.node);
    const active = seen.node.active().filter((resource) => {
      const isHandled = this.#handled.has(`${seen.node.name} ${seen.incarnation} ${resource}`);
      // All copies of a deleted clone stay while one of them is in maintenance.
      const isHeld = [...this.#unmanaged].some((other) => other.state(resource) !== "stopped");
      if (this.#heldMachines.get(seen.node)?.has(resource) === true) return false;
      return known.has(resource) && !isHeld && (isHandled || found?.has(resource) === true);
    });
    return active.length === 0 ? undefined : `${seen.node.name} left while it ran ${active.join(", ")}`;
  }
}
