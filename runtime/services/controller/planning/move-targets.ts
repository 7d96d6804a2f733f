// Wakes the idle agents of the nodes to which a plan moves resources. An idle agent has no running sandbox, and
// starting that takes longer than starting a virtual IP. So in a planned move, the stop on the old node waits until the
// target's agents run.

import type { NodeId } from "../../../kernel/membership/view.ts";
import type { Configuration } from "../../../model/cib/configuration.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import { type ControllerContext, configurationOf, nodeNamed } from "../effects.ts";
import type { ResourceMove } from "../transition/moves.ts";

/** A node is asked at most this often, so that new plans cannot prolong the wait. Its agents stay for longer. */
export const WAKE_INTERVAL_MS = 10_000;

export class MoveTargets {
  readonly #askedMs = new Map<NodeId, number>();
  /** By resource: the node for which its stop waits. */
  readonly #awaited = new Map<string, NodeId>();
  /** The configuration at the last plan. */
  #configuration: Configuration | undefined;

  planned({ synapses }: TransitionGraph, moves: readonly ResourceMove[], context: ControllerContext): void {
    const has = (operation: string): boolean => synapses.some(({ action }) => action.operation === operation);
    const before = this.#configuration;
    this.#configuration = configurationOf(context);
    // The loss of a node wakes the agents anyway.
    if (!context.config.hasIdleAgents || moves.length === 0 || has("stonith")) {
      this.#awaited.clear();
      return;
    }

    // A move is planned work if a change of the configuration or a shutdown has caused it.
    const isPlanned = (before !== undefined && before !== this.#configuration) || has("do_shutdown");
    // The source of a planned move collects its garbage when asked, and so not during the stop.
    for (const name of new Set(moves.flatMap(({ from, to }) => (isPlanned ? [to, from] : [to])))) {
      const node = nodeNamed(context.config, name)?.id;
      if (node === undefined || context.nowMs < (this.#askedMs.get(node) ?? -Infinity) + WAKE_INTERVAL_MS) continue;

      this.#askedMs.set(node, context.nowMs);
      context.emit({ type: "wake-agents", node, isPlanned });
      for (const { resource, to } of moves) if (isPlanned && to === name) this.#awaited.set(resource, node);
    }
  }

  woken(node: NodeId): void {
    for (const [resource, target] of this.#awaited) if (target === node) this.#awaited.delete(resource);
  }

  /**
   * Whether a stop waits for its target's agents. It never does without quorum: another partition may start the
   * resource.
   */
  holds({ operation, primitive }: GraphAction, { primary }: ControllerContext): boolean {
    return primary && operation === "stop" && this.#awaited.has(primitive?.id ?? "");
  }
}
