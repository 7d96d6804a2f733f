// Forwards effects of the node machine to the network thread.

import type { NodeEffect } from "../../services/messages.ts";
import type { PulseLink } from "./worker-link.ts";

/** Returns false if the effect is not for the network thread. */
export function tellPulse(pulse: PulseLink, effect: NodeEffect): boolean {
  switch (effect.type) {
    case "chain":
      pulse.chain(effect.chain);
      return true;
    case "shun":
      pulse.shun(effect.node);
      return true;
    case "watch":
      pulse.watch(effect.node, effect.incarnation);
      return true;
    case "watchdog":
      pulse.watchdog(effect);
      return true;
    default:
      return false;
  }
}
