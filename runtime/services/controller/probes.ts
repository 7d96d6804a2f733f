// The probes of a plan. The plan takes for granted that they find nothing, and orders only the start of the same resource after them. But what is found
// may forbid other things as well (a second promoted instance), so nothing related becomes active meanwhile.

import { isProbe } from "./operations.ts";
import type { Related } from "./related.ts";
import type { Walk } from "./walk.ts";

/** See the head of the file. */
export class Probes {
  readonly #walk: Walk;
  readonly #related: Related;
  /** By the set of related resources that they look at. */
  readonly #ids = new Map<string, number[]>();

  constructor(walk: Walk, related: Related) {
    this.#walk = walk;
    this.#related = related;
    for (const { action } of walk.graph.synapses) {
      if (!isProbe(action)) continue;
      const set = related.setOf(action.primitive?.id ?? "");
      const ids = this.#ids.get(set);
      if (ids === undefined) this.#ids.set(set, [action.id]);
      else ids.push(action.id);
    }
  }

  /** Whether the resource, or something related to it, is being looked for somewhere. */
  lookFor(resource: string): boolean {
    return this.#ids.get(this.#related.setOf(resource))?.some((id) => this.#walk.isOpen(id)) === true;
  }
}
