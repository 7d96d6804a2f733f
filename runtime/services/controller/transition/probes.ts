// The probes of a plan. The plan takes for granted that they find nothing, and orders only the start of the same resource after them. But what is found
// may forbid other things as well (a second promoted instance), so nothing related becomes active meanwhile. It may also make a stop needless (an address
// that is found before its database), so nothing related is stopped either. Where resources are placed by utilization, both wait for every probe
// that is under way: what is not found yet leaves capacity that only seems free.

import { propertiesIn } from "../../../model/cib/properties.ts";
import type { GraphAction } from "../../transition.ts";
import { type ControllerContext, configurationOf } from "../effects.ts";
import type { Related } from "../planning/related.ts";
import { isProbe } from "./operations.ts";
import type { TransitionRun } from "./run.ts";

/** What a plan that knows only some of the results may do needlessly. */
const DISTURBING: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to", "notify"]);

function addTo<Key>(lists: Map<Key, number[]>, key: Key, id: number): void {
  const ids = lists.get(key);
  if (ids === undefined) lists.set(key, [id]);
  else ids.push(id);
}

/** See the head of the file. */
export class Probes {
  readonly #walk: TransitionRun;
  readonly #related: Related;
  /** By the set of related resources that they look at. */
  readonly #ids = new Map<string, number[]>();
  /** Probes that wait for the unfencing of their node. Others that wait may do so for a related start, which must not wait for them in turn. */
  readonly #afterUnfencing = new Set<number>();
  readonly #byNode = new Map<string | undefined, number[]>();
  /** With placement by utilization: the probes that may have no result yet. */
  readonly #ofCapacity = new Set<number>();

  constructor(walk: TransitionRun, related: Related, context: ControllerContext) {
    const isByUtilization = propertiesIn(configurationOf(context)).placement !== "default";
    this.#walk = walk;
    this.#related = related;
    for (const { action, inputs } of walk.graph.synapses) {
      if (!isProbe(action)) continue;
      if (inputs.some((id) => walk.action(id)?.operation === "stonith")) this.#afterUnfencing.add(action.id);
      addTo(this.#ids, related.setOf(action.primitive?.id ?? ""), action.id);
      addTo(this.#byNode, action.nodeId, action.id);
      if (isByUtilization) this.#ofCapacity.add(action.id);
    }
  }

  /** Whether the resource, or something related to it, is being looked for somewhere. */
  lookFor(resource: string): boolean {
    if (this.#isCapacityUnknown()) return true;
    return this.#ids.get(this.#related.setOf(resource))?.some((id) => this.#isOwed(id)) === true;
  }

  /** Whether the action waits for a result that may make it needless. Not for one behind an unfencing, which may in turn wait for a stop. */
  maySpare({ operation, primitive }: GraphAction): boolean {
    if (!DISTURBING.has(operation)) return false;
    if (this.#isCapacityUnknown()) return true;
    return this.#ids.get(this.#related.setOf(primitive?.id ?? ""))?.some((id) => this.#walk.isOpen(id)) === true;
  }

  /** Whether the node has yet to look for something. */
  areOwedBy(nodeId: string): boolean {
    return this.#byNode.get(nodeId)?.some((id) => this.#isOwed(id)) === true;
  }

  /** Asked for each action after each result, so finished probes are dropped. */
  #isCapacityUnknown(): boolean {
    for (const id of this.#ofCapacity) {
      if (this.#walk.isOpen(id)) return true;
      if (this.#walk.hasBegun(id)) this.#ofCapacity.delete(id);
    }
    return false;
  }

  #isOwed(id: number): boolean {
    return this.#walk.isOpen(id) || (this.#afterUnfencing.has(id) && this.#walk.stateOf(id) === "waiting");
  }
}
