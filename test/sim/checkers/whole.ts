// Checks that membership has converged: one established primary view of all nodes, and equal documents.

import type { Facts } from "../observations.ts";
import { viewName } from "../trace-lines.ts";
import { digestOf } from "./hash.ts";

/** Says what is missing; undefined when nothing is. */
export function membersMissing(facts: Facts): string | undefined {
  let viewId: string | undefined;
  let digest: number | undefined;
  for (const { name, power, life } of facts.members) {
    if (power === "off") return `${name} is off`;
    const quorumState = life?.standing;
    if (life?.cib === undefined || quorumState === undefined) return `${name} has no standing`;
    if (life.isAskedToStop === true) return `${name} was asked to stop, and runs on`;
    if (!quorumState.established) return `${name}: the view is not established`;
    if (!quorumState.primary) return `${name}: the view is not primary: ${quorumState.reason}`;
    if (quorumState.view.members.length !== facts.members.length)
      return `${name} sees ${quorumState.view.members.length} nodes`;
    const id = viewName(quorumState.view);
    const own = digestOf(life.cib);
    if ((viewId ?? id) !== id) return `${name} is in another view`;
    if ((digest ?? own) !== own) return `${name} has another CIB`;
    viewId = id;
    digest = own;
  }
  return undefined;
}
