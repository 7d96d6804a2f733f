// Forwards effects of the node machine to the network thread.

import type { NodeEffect } from "../../services/messages.ts";
import type { NetworkLink } from "./worker-link.ts";

/** Returns false if the effect is not for the network thread. */
export function forwardToNetwork(network: NetworkLink, effect: NodeEffect): boolean {
  switch (effect.type) {
    case "chain":
      network.chain(effect.chain);
      return true;
    case "exclude":
      network.exclude(effect.node);
      return true;
    case "watch":
      network.watch(effect.node, effect.incarnation);
      return true;
    case "watchdog":
      network.watchdog(effect);
      return true;
    default:
      return false;
  }
}
