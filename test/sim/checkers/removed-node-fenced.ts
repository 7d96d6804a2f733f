// Violation: a fence device is called to power off a machine after its removal from the cluster was acknowledged. The
// machine may have been reassigned.

import type { Checker, Observation } from "../observations.ts";

export class RemovedNodeFenced implements Checker {
  readonly name = "removed-node-fenced";
  readonly sees = ["listed", "device-call"] as const;
  readonly #removed = new Set<string | undefined>();

  see(seen: Observation): string | undefined {
    if (seen.seen === "listed" && seen.isListed) this.#removed.delete(seen.node.name);
    else if (seen.seen === "listed") this.#removed.add(seen.node.name);
    if (seen.seen !== "device-call" || seen.call.want !== "off" || !this.#removed.has(seen.call.target))
      return undefined;
    return `${seen.node.name} fences ${seen.call.target}, which was removed from the cluster`;
  }
}
