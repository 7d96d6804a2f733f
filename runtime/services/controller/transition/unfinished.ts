// What remains of transitions that a newer plan has taken the place of.
//
// A promotion that is under way when somebody sets an attribute goes on, and the new plan, made while it was going on, may find it done and say
// no more of it. But all instances were told that it was coming, and wait to be told that it has happened. So the notifications after something
// was done belong to the old transition and are carried out with it; everything else of it is dropped.
// Source of the rule: in Pacemaker's graphs these actions have the priority INFINITY, and an aborted transition still does them.

import type { Operation } from "../../messages.ts";
import type { GraphAction } from "../../transition.ts";
import type { Flight } from "./pending-operations.ts";
import type { TransitionRun } from "./run.ts";

/** Transitions that were given up and have still something under way, by number. */
export class Unfinished {
  readonly #walks = new Map<number, TransitionRun>();

  /** Another plan takes the place of this one. */
  add(walk: TransitionRun): void {
    walk.giveUp();
    if (!walk.isOver) this.#walks.set(walk.number, walk);
  }

  /** An operation of one of them has ended, or its result counts for another transition now. */
  ended({ transition, actionId }: Flight, done: boolean): void {
    const walk = this.#walks.get(transition);
    if (walk === undefined) return;
    if (done) walk.confirm(actionId);
    else walk.fail(actionId);
    if (walk.isOver) this.#walks.delete(transition);
  }

  /** Notifications that may be given now. */
  get candidates(): readonly { readonly walk: TransitionRun; readonly action: GraphAction }[] {
    return [...this.#walks.values()].flatMap((walk) => [...walk.candidates()].map((action) => ({ walk, action })));
  }

  clear(): void {
    this.#walks.clear();
  }
}

/**
 * Which instances know already what is about to happen: a plan that is made anew before it has happened need not tell them again, and for each
 * time they are told before they are told once after.
 */
export class Announced {
  readonly #told = new Map<string, string>();

  /** The same was said to this instance, and nothing has been done since. */
  knows(node: number, operation: Operation): boolean {
    return this.#told.get(`${node} ${operation.resource.id}`) === contentOf(operation);
  }

  /** An operation has ended as it should. */
  ended(node: number, operation: Operation): void {
    const { action, meta, resource } = operation;
    if (action === "notify" && meta["notify_type"] === "pre") {
      this.#told.set(`${node} ${resource.id}`, contentOf(operation));
    }
  }

  /** Something is done with the resource: what was announced begins. */
  begins({ action, resource }: Operation): void {
    if (action === "notify" || action === "monitor") return;
    for (const key of this.#told.keys()) if (key.endsWith(` ${resource.id}`)) this.#told.delete(key);
  }

  clear(): void {
    this.#told.clear();
  }
}

function contentOf({ meta }: Operation): string {
  const said = Object.entries(meta).filter(([name]) => name.startsWith("notify_"));
  return JSON.stringify(said.sort(([a], [b]) => (a < b ? -1 : 1)));
}
