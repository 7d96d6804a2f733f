// Completes the post-notifications of aborted transitions, and suppresses repeated pre-notifications.
//
// A new plan may find a promotion done and not mention it, although the instances were pre-notified and wait for the post-notification. As in Pacemaker, these
// actions have priority INFINITY, and an aborted transition still performs them.

import type { Operation } from "../../messages.ts";
import type { GraphAction } from "../../transition.ts";
import type { Flight } from "./pending-operations.ts";
import type { TransitionRun } from "./run.ts";

export class Unfinished {
  readonly #walks = new Map<number, TransitionRun>();

  add(walk: TransitionRun): void {
    walk.giveUp();
    if (!walk.isOver) this.#walks.set(walk.number, walk);
  }

  /** An operation has ended, or was adopted by another transition. */
  ended({ transition, actionId }: Flight, done: boolean): void {
    const walk = this.#walks.get(transition);
    if (walk === undefined) return;
    if (done) walk.confirm(actionId);
    else walk.fail(actionId);
    if (walk.isOver) this.#walks.delete(transition);
  }

  get candidates(): readonly { readonly walk: TransitionRun; readonly action: GraphAction }[] {
    return [...this.#walks.values()].flatMap((walk) => [...walk.candidates()].map((action) => ({ walk, action })));
  }

  clear(): void {
    this.#walks.clear();
  }
}

/** The pre-notification that each instance last received. A recomputed plan must not repeat it, because only one post-notification follows. */
export class Announced {
  readonly #told = new Map<string, string>();

  /** True if the instance has received this notification, and nothing has happened since. */
  knows(node: number, operation: Operation): boolean {
    return this.#told.get(`${node} ${operation.resource.id}`) === contentOf(operation);
  }

  /** Records a successful operation. */
  ended(node: number, operation: Operation): void {
    const { action, meta, resource } = operation;
    if (action === "notify" && meta["notify_type"] === "pre") {
      this.#told.set(`${node} ${resource.id}`, contentOf(operation));
    }
  }

  /** Any other action on the resource consumes its pre-notifications. */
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
