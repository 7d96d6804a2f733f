// The fences that a transition has requested, and the actions that wait for them.

import type { FenceRecord } from "../../fencer/fencer.ts";
import type { GraphAction } from "../../transition.ts";
import { type ControllerContext, nodeNamed } from "../effects.ts";
import { countFence } from "../fencing/fence-loops.ts";
import { fenceActionOf, fenceOrderOf } from "../fencing/fence-order.ts";
import { FenceRetries } from "../fencing/fence-retries.ts";
import type { TransitionRun } from "./run.ts";

/**
 * Whether the fence of a member that still answers has to wait. This is checked just before the fence begins, because a
 * plan may have several such fences, for failed stops and for restarts, and they go one at a time.
 */
function isDeferred({ node: name, mayWait }: GraphAction, context: ControllerContext): boolean {
  const node = nodeNamed(context.config, name);
  if (node === undefined) return false;
  return (mayWait === true || context.restartOf(node.id) !== undefined) && context.defersFence(node.id);
}

export class PlannedFences {
  /** The pending and the failed fences. They outlive the transition. */
  readonly retries = new FenceRetries();
  /** The started fence actions, by target name. `isOn`: it is an unfencing. */
  readonly #waiting = new Map<string, { readonly id: number; readonly isOn: boolean }[]>();
  #unfencings: readonly GraphAction[] = [];

  /** Whether a fence of this transition is under way. Unfencing does not count. */
  get isFencing(): boolean {
    return [...this.#waiting.values()].flat().some(({ isOn }) => !isOn);
  }

  transitionBegan(run: TransitionRun): void {
    this.#waiting.clear();
    this.#unfencings = run.graph.synapses
      .map(({ action }) => action)
      .filter((action) => action.operation === "stonith" && fenceActionOf(action) === "on");
  }

  clear(): void {
    this.#waiting.clear();
    this.#unfencings = [];
    this.retries.clear();
  }

  /** True if an unfencing waits for the action. One that an earlier plan has requested may still succeed without it. */
  delaysUnfencing(run: TransitionRun, action: GraphAction): boolean {
    return this.#unfencings.some(({ id, node = "" }) => !this.retries.isPending(node) && run.dependsOn(id, action.id));
  }

  /** Requests the fence of an action. Returns false if it has to wait. */
  tryStart(run: TransitionRun, action: GraphAction, context: ControllerContext): boolean {
    const target = action.node ?? "";
    if (this.retries.isPaused(target, context.nowMs)) return false;
    const wanted = fenceActionOf(action);
    // Unfence only in a primary view. The other node of a pair may just have cut this one off, and relies on that.
    if (wanted === "on" && !context.primary) return false;
    if (wanted !== "on" && !this.retries.isPending(target) && isDeferred(action, context)) return false;

    run.start(action.id);
    const waiting = { id: action.id, isOn: wanted === "on" };
    this.#waiting.set(target, [...(this.#waiting.get(target) ?? []), waiting]);

    if (wanted !== "on") countFence(action, context);
    if (this.retries.request(target, wanted))
      context.emit({ type: "fence", ...fenceOrderOf(action, run.graph.stonithTimeoutMs, context.writer.working) });
    return true;
  }

  dropped(target: string): void {
    this.#waiting.delete(target);
    this.retries.dropped(target);
  }

  /** Confirms or fails the actions that wait for this fence. The controller has already updated the status. */
  ended(run: TransitionRun | undefined, record: FenceRecord, ok: boolean, context: ControllerContext): void {
    const all = this.#waiting.get(record.target) ?? [];
    // An "on" does not complete an action that waits for "off".
    const waiting = all.filter(({ isOn }) => isOn === (record.action === "on"));
    this.#waiting.set(
      record.target,
      all.filter((fence) => !waiting.includes(fence)),
    );

    if (ok) {
      this.retries.succeeded(record.target);
      for (const { id } of waiting) run?.confirm(id);
      // An operator's fence or confirmation makes the planned fence unnecessary.
      if (waiting.length === 0)
        context.replan(`${record.target} was ${record.action === "on" ? "unfenced" : "fenced"}`);
      return;
    }

    this.retries.failed(record.target, context.nowMs);
    for (const { id } of waiting) run?.fail(id);
    context.replan(`fencing of ${record.target} failed`);
  }
}
