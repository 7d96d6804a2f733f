// Withholds an operation that a member of an earlier release would drop. It leaves no result, so nothing is recovered
// and nobody is fenced; the actions that depend on it wait for the upgrade of that member.

import { canReceive } from "../../older-members.ts";
import type { Operation } from "../../operation.ts";
import type { ControllerContext, ExecutorNode } from "../effects.ts";

export class Deliveries {
  /** The last transitions that have sent and that have withheld an operation. */
  #sentIn = 0;
  #withheldIn = 0;
  readonly #reported = new Set<string>();

  /** Whether the operation may be sent to the node. Reports it once if not. */
  admit(operation: Operation, node: ExecutorNode, transition: number, context: ControllerContext): boolean {
    const { id } = node;
    if (typeof id === "string" || id === context.config.self || canReceive(context.featureLevelOf(id), operation)) {
      this.#sentIn = transition;
      return true;
    }

    this.#withheldIn = transition;
    const resource = operation.resource.id;
    const key = `${node.id} ${resource}`;
    if (this.#reported.has(key)) return false;

    this.#reported.add(key);
    const text = `${operation.action} of ${resource} is not sent to ${node.name}, whose older release cannot receive a secret of the cluster, such long names or so many parameters. Upgrade ${node.name}.`;
    context.report({ kind: "operation", code: "node-too-old", text, severity: "error", node: node.name, resource });
    return false;
  }

  /** True if the transition has withheld all its operations, so that the next plan would be the same. */
  isBlocked(transition: number): boolean {
    return this.#withheldIn === transition && this.#sentIn !== transition;
  }

  viewChanged(): void {
    this.#reported.clear();
  }
}
