// Violation: a machine is powered off, reset or cut off from its storage in a run without faults, where operators
// follow the manual. (With faults, hardly any fence can be proved needless from outside: a late datagram is reason
// enough.)

import { childNamed, childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { isUnseen, remoteState } from "../../../runtime/services/remote/node-state.ts";
import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";
import { GUEST } from "../remote/dials.ts";

export class NeedlessFence implements Checker {
  readonly name = "needless-fence";
  readonly sees = ["power", "access", "healed", "event"] as const;
  /** The end of a run interrupts operations, which the manual does not. */
  #isOver = false;
  /** Remote nodes whose fence the manual announces. */
  readonly #unseen = new Set<string | undefined>();

  see(seen: Observation, { dials }: Facts): string | undefined {
    this.#isOver ||= seen.seen === "healed";
    if (!dials.calm || this.#isOver) return undefined;
    if (seen.seen === "event" && seen.event.code === "fence-begins" && isDisabledAndUnseen(seen.event.node, seen.node))
      this.#unseen.add(seen.event.node);
    if (seen.seen === "access" && !seen.hasAccess) return `${seen.node.name} is cut off, and nothing has failed`;
    if (seen.seen !== "power" || seen.power === "on" || seen.why.startsWith("by an operator")) return undefined;
    if (this.#unseen.delete(seen.node.name)) return undefined;
    if (seen.node.name === GUEST && seen.node.active().length === 0) return undefined;
    return `${seen.node.name} loses its power ${seen.why}, and nothing has failed`;
  }
}

/** All members have restarted, so nobody knows what runs on the node, and its connection is disabled. */
function isDisabledAndUnseen(name = "", { life }: NodeFacts): boolean {
  if (life?.cib === undefined) return false;

  const state = remoteState(life.cib, name);
  const connection = childNamed(childNamed(childNamed(life.cib, "configuration"), "resources"), "primitive", name);
  const isDisabled = hasValue(childrenNamed(connection, "meta_attributes"), "target-role", "Stopped");
  return isDisabled && (state === undefined || isUnseen(state));
}

function hasValue(sets: readonly Element[], name: string, value: string): boolean {
  const pairs = sets.flatMap(({ children }) => children);
  return pairs.some(({ attributes }) => attributes["name"] === name && attributes["value"] === value);
}
