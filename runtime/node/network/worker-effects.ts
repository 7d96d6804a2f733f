// Effects of the node that are for its pulse.

import type { NodeEffect } from "../../services/messages.ts";
import type { PulseLink } from "./worker-link.ts";

/** Tells the pulse what concerns it alone; false when this is for somebody else. */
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
