// Violation: a node's transient attribute is lower than the number of its acknowledged increments. The attributes of a
// node end with its incarnation, or when the cluster records it as down.

import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { nodeState } from "../../../runtime/model/cib/status-section.ts";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { INCARNATION, isDown } from "../../../runtime/services/controller/status/node-states.ts";
import type { Checker, Observation } from "../observations.ts";

interface Life {
  /** The acknowledged increments, by attribute. */
  readonly counts: Map<string, number>;
  cib: Element | undefined;
  hasEnded: boolean;
}

export class AcknowledgedAttributeLost implements Checker {
  readonly name = "acknowledged-attribute-lost";
  readonly sees = ["increment-acknowledged", "cib"] as const;

  /** By NODE INCARNATION. */
  readonly #lives = new Map<string, Life>();

  see(seen: Observation): string | undefined {
    if (seen.seen !== "cib" && seen.seen !== "increment-acknowledged") return undefined;
    const { node, incarnation } = seen;
    const key = `${node.name} ${incarnation}`;
    const life: Life = this.#lives.get(key) ?? { counts: new Map(), cib: undefined, hasEnded: false };
    this.#lives.set(key, life);
    if (seen.seen === "cib") life.cib = seen.cib;
    else life.counts.set(seen.name, (life.counts.get(seen.name) ?? 0) + 1);

    const { cib, counts } = life;
    const state = cib && nodeState(cib, `${node.id}`);
    if (cib === undefined || state === undefined) return undefined;
    life.hasEnded ||= isDown(state) || state.attributes[INCARNATION] !== `${incarnation}`;
    if (life.hasEnded) return undefined;

    for (const [name, count] of counts) {
      const value = Number(transientAttribute(cib, `${node.id}`, name) ?? 0);
      if (value < count) return `${name} of ${node.name} is ${value} after ${count} acknowledged increments`;
    }
    return undefined;
  }
}
