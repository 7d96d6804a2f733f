// Reports a cluster that repeats its transitions without a cause, such as one that restarts a service again and again.
//
// It counts successful operations instead of comparing graphs. So a cycle of several transitions is found too, and an
// aborted transition counts only for what it has done. The counts start over with each outside cause, such as a failure
// or an operator's change, and when a plan has nothing to do.

import type { Element } from "../../../kernel/cib/element.ts";
import type { CibPath } from "../../../kernel/messages.ts";
import { describeLoop, LOOP_ATTRIBUTE } from "../../../model/records/transition-loop.ts";
import { named } from "../../../model/status/format.ts";
import { compareText } from "../../../model/values/text.ts";
import { attributeEdit } from "../../attributes/edits.ts";
import { isFailure } from "../../executor/history.ts";
import type { OperationResult } from "../../operation.ts";
import type { TransitionGraph } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import type { ControllerInput } from "../inputs.ts";
import type { PendingOperations } from "../transition/pending-operations.ts";
import { OutsideChanges } from "./outside-changes.ts";

/** It is a loop when one operation has succeeded this often on one node. */
export const LOOP_ROUNDS = 6;

/** Monitors and notifications repeat in a healthy cluster too. */
const COUNTED = new Set(["start", "stop", "promote", "demote", "migrate_to", "reload", "reload-agent"]);

const OUTSIDE_INPUTS: ReadonlySet<ControllerInput["type"]> = new Set([
  "standing",
  "request",
  "fence-outcome",
  "remote-lost",
  "remote-rebooted",
]);

export class LoopDetector {
  /**
   * The number of successes, by node, resource and action. The map is bounded, because a change of resources clears it.
   */
  readonly #counts = new Map<string, number>();
  /** The resources with a count above 1. */
  readonly #repeating = new Set<string>();
  readonly #changes = new OutsideChanges();
  #isLooping = false;
  /** When a rule or a failure-timeout of the last plan is due. */
  #recheckAtEpochSeconds: number | undefined;
  /** The resources of the reported loop. A report outlasts the counts, because a change need not end the loop. */
  #reported: ReadonlySet<string> | undefined;
  /**
   * The value that this coordinator has given the loop attribute: null if it has removed it, undefined before either.
   */
  #published: string | null | undefined;

  input({ type }: ControllerInput): void {
    if (OUTSIDE_INPUTS.has(type)) this.restart();
  }

  /** Something has happened that justifies further operations. */
  restart(): void {
    this.#counts.clear();
    this.#repeating.clear();
    this.#changes.clear();
    this.#isLooping = false;
  }

  /** This node is no longer the coordinator. */
  clear(): void {
    this.restart();
    this.#reported = undefined;
    this.#published = undefined;
  }

  /** Somebody else has changed the CIB. That is examined only once something repeats, so it usually costs nothing. */
  changed(path: CibPath, before: Element, after: Element, pending: PendingOperations): void {
    const isOfResources = path[1]?.name === "resources";
    if (isOfResources || (this.#repeating.size > 0 && this.#changes.isOutside(path, before, after, pending.all)))
      this.restart();
  }

  result(result: OperationResult): void {
    const { action, resource, intervalMs } = result.operation;
    if (action !== "notify" && isFailure(result)) this.restart();
    else if (COUNTED.has(action) && intervalMs === 0) {
      const key = `${result.node} ${resource.id} ${action}`;
      const count = (this.#counts.get(key) ?? 0) + 1;
      this.#counts.set(key, count);
      if (count > 1) this.#repeating.add(resource.id);
      if (count >= LOOP_ROUNDS) this.#isLooping = true;
    }
  }

  /**
   * A transition begins. A loop is reported if some count has reached the limit. A report is withdrawn once the cluster
   * has nothing to do, or no longer acts on the reported resources.
   */
  planned(graph: TransitionGraph, pending: PendingOperations, context: ControllerContext): void {
    const isAtRest = graph.synapses.length === 0 && pending.size === 0;
    const isDue = (this.#recheckAtEpochSeconds ?? Number.POSITIVE_INFINITY) * 1000 <= context.epochMs;
    if (isAtRest || isDue) this.restart();
    this.#recheckAtEpochSeconds = graph.recheckAtEpochSeconds;

    if (this.#isLooping) this.#report(this.#repeating, context);
    else if (isAtRest || !this.#continuesReported(graph, pending)) this.#withdraw(context);
  }

  /** The limit of follow-up plans has suspended the planning after this transition. */
  suspended(graph: TransitionGraph, context: ControllerContext): void {
    this.#report(this.#repeating.size > 0 ? this.#repeating : resourcesIn(graph), context);
  }

  #continuesReported(graph: TransitionGraph, pending: PendingOperations): boolean {
    const reported = this.#reported;
    if (reported === undefined) return false;

    const busy = [...resourcesIn(graph), ...pending.all.map(({ operation }) => operation.resource.id)];
    return reported.size === 0 || busy.some((id) => reported.has(id));
  }

  #report(resources: Iterable<string>, context: ControllerContext): void {
    this.#reported = new Set(resources);
    const names = named([...this.#reported].sort(compareText)) || "its nodes";
    if (names === this.#published) return;

    this.#publish(names, context);
    const text = describeLoop(names).message;
    context.report({ kind: "transition", code: "transition-loop", text, severity: "error" });
  }

  #withdraw(context: ControllerContext): void {
    if (this.#reported !== undefined) {
      const text = `The cluster no longer repeats its actions on ${this.#published}`;
      context.report({ kind: "transition", code: "transition-loop-ended", text, severity: "info" });
    }

    this.#reported = undefined;
    if (this.#published !== null) this.#publish(null, context);
  }

  /** Sets the loop attribute on the coordinator, and removes those of earlier coordinators. */
  #publish(value: string | null, { config, writer }: ControllerContext): void {
    const editOn = (id: number) =>
      attributeEdit(writer.working, `${id}`, LOOP_ATTRIBUTE, id === config.self ? value : null);
    writer.write(config.nodes.flatMap(({ id }) => editOn(id) ?? []));
    this.#published = value;
  }
}

function resourcesIn({ synapses }: TransitionGraph): string[] {
  return synapses.flatMap(({ action }) => action.primitive?.id ?? []);
}
