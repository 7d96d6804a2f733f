// Violation: in a run where only owners fail and connections move, a remote node is fenced, or the service that belongs there stops.

import type { Checker, Facts, Observation } from "../observations.ts";
import { ANCHOR } from "../remote/dials.ts";

export class RemoteDisturbed implements Checker {
  readonly name = "remote-disturbed";
  readonly sees = ["power", "resource", "event"] as const;
  /** An owner without quorum has ordered the stop, as no-quorum-policy=stop demands. It cannot know that another member is about to take over. */
  #isPolicyApplied = false;

  see(seen: Observation, { dials }: Facts): string | undefined {
    if (dials.remotes?.isOwnersOnly !== true) return undefined;

    if (seen.seen === "event" && seen.event.code === "stop" && seen.event.resource === ANCHOR)
      this.#isPolicyApplied = dials.noQuorumPolicy === "stop" && seen.node.life?.standing?.primary === false;

    if (seen.seen === "power" && seen.node.isRemote && seen.power === "off")
      return `${seen.node.name} loses its power ${seen.why}, and only its owner has changed`;
    if (seen.seen === "resource" && seen.resource === ANCHOR && seen.state === "stopped" && !this.#isPolicyApplied)
      return `${ANCHOR} stops on ${seen.node.name}, and only the node's owner has changed`;
    return undefined;
  }
}
