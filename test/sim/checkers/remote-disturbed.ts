// Violation: in a run where only owners fail and connections move, a remote node is fenced, or the service that belongs
// there stops.

import type { Checker, Facts, Observation } from "../observations.ts";
import { ANCHOR } from "../remote/dials.ts";

export class RemoteDisturbed implements Checker {
  readonly name = "remote-disturbed";
  readonly sees = ["power", "resource", "event"] as const;
  /** The stop was ordered while no partition had quorum, so no member could take over. */
  #isPolicyApplied = false;

  see(seen: Observation, { dials, members }: Facts): string | undefined {
    if (dials.remotes?.isOwnersOnly !== true) return undefined;

    if (seen.seen === "event" && seen.event.code === "stop" && seen.event.resource === ANCHOR)
      this.#isPolicyApplied = members.every(({ life }) => life?.standing?.primary !== true);

    if (seen.seen === "power" && seen.node.isRemote && seen.power === "off")
      return `${seen.node.name} loses its power ${seen.why}, and only its owner has changed`;
    if (seen.seen === "resource" && seen.resource === ANCHOR && seen.state === "stopped" && !this.#isPolicyApplied)
      return `${ANCHOR} stops on ${seen.node.name}, and only the node's owner has changed`;
    return undefined;
  }
}
