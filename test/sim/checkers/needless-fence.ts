// Violation: a machine is powered off, reset or cut off from its storage in a run without faults, where operators follow the manual. (With faults, hardly any
// fence can be proved needless from outside: a late datagram is reason enough.)

import type { Checker, Facts, Observation } from "../observations.ts";
import { GUEST } from "../remote/dials.ts";

export class NeedlessFence implements Checker {
  readonly name = "needless-fence";
  readonly sees = ["power", "access", "healed"] as const;
  /** The end of a run interrupts operations, which the manual does not. */
  #isOver = false;

  see(seen: Observation, { dials }: Facts): string | undefined {
    this.#isOver ||= seen.seen === "healed";
    if (!dials.calm || this.#isOver) return undefined;
    if (seen.seen === "access" && !seen.hasAccess) return `${seen.node.name} is cut off, and nothing has failed`;
    if (seen.seen !== "power" || seen.power === "on" || seen.why.startsWith("by an operator")) return undefined;
    if (seen.node.name === GUEST && seen.node.active().length === 0) return undefined;
    return `${seen.node.name} loses its power ${seen.why}, and nothing has failed`;
  }
}
