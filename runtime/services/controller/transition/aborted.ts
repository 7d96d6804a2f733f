// Completes the notifications of aborted transitions, and suppresses repeated pre-notifications.
//
// Suppose that a transition is aborted during a promotion. The next plan finds the promotion done and does not mention
// it, but the clone's instances were pre-notified, and wait for the post-notification. So the aborted transition still
// sends it; as in Pacemaker, such actions have the priority INFINITY. Unlike in Pacemaker, it also completes the
// notifications of the stops and demotions that a fence has implied.

import type { Element } from "../../../kernel/cib/element.ts";
import { isNative } from "../../executor/ocf.ts";
import { isVacated } from "../../footprint.ts";
import { hasNotRun, type NodeKey, type Operation, type OperationResult } from "../../operation.ts";
import type { GraphAction } from "../../transition.ts";
import type { PendingOperation } from "./pending-operations.ts";
import type { TransitionRun } from "./run.ts";

function hasNotifications({ action, meta }: Operation): boolean {
  return meta["notify"] === "true" && ["start", "stop", "promote", "demote"].includes(action);
}

/**
 * Whether the post-notification is sent although this operation has failed. OCF scripts expect that, as under
 * Pacemaker. Native agents would take it as proof of success.
 */
export function isNotifiedFailure(result: OperationResult): boolean {
  return !hasNotRun(result) && hasNotifications(result.operation) && !isNative(result.operation.resource);
}

export class AbortedTransitions {
  readonly #runs = new Map<number, TransitionRun>();

  add(run: TransitionRun, cib: Element): void {
    run.abort((nodeId) => isVacated(cib, nodeId));
    if (!run.isOver) this.#runs.set(run.number, run);
  }

  /** An operation has ended, or was adopted by another transition. */
  ended({ transition, actionId }: PendingOperation, done: boolean, isNotified = false): void {
    const run = this.#runs.get(transition);
    if (run === undefined) return;
    if (done) run.confirm(actionId);
    else run.fail(actionId, isNotified);
    if (run.isOver) this.#runs.delete(transition);
  }

  /**
   * Whether the operation's aborted transition will still send its post-notifications. A new plan must not adopt such
   * an operation: that plan assumes that it has not begun, and would pass outdated lists of instances to all later
   * calls.
   */
  notifiesOf({ transition, actionId, operation }: PendingOperation): boolean {
    return hasNotifications(operation) && this.#runs.get(transition)?.isAwaited(actionId) === true;
  }

  get candidates(): readonly { readonly run: TransitionRun; readonly action: GraphAction }[] {
    return [...this.#runs.values()].flatMap((run) => [...run.candidates()].map((action) => ({ run, action })));
  }

  clear(): void {
    this.#runs.clear();
  }
}

/**
 * The pre-notification that each instance last received. A recomputed plan must not repeat it, because only one
 * post-notification follows.
 */
export class PreNotifications {
  readonly #received = new Map<string, string>();

  /** True if the instance has received this notification, and nothing has happened since. */
  knows(node: NodeKey, operation: Operation): boolean {
    return this.#received.get(`${node} ${operation.resource.id}`) === contentOf(operation);
  }

  /** Records a successful operation. */
  ended(node: NodeKey, operation: Operation): void {
    const { action, meta, resource } = operation;
    if (action === "notify" && meta["notify_type"] === "pre") {
      this.#received.set(`${node} ${resource.id}`, contentOf(operation));
    }
  }

  /** Any other action on the resource consumes its pre-notifications. */
  begins({ action, resource }: Operation): void {
    if (action === "notify" || action === "monitor") return;
    for (const key of this.#received.keys()) if (key.endsWith(` ${resource.id}`)) this.#received.delete(key);
  }

  clear(): void {
    this.#received.clear();
  }
}

function contentOf({ meta }: Operation): string {
  const entries = Object.entries(meta).filter(([name]) => name.startsWith("notify_"));
  return JSON.stringify(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}
