// Draws a transition for Graphviz. An arrow leads from an action to one that waits for it.

import type { BlockedStep } from "../../services/scheduler/mod.ts";
import type { GraphAction, TransitionGraph } from "../../services/transition.ts";

const STYLES = {
  resource: 'shape=box color="darkgreen"',
  cluster: 'shape=octagon color="darkorange" style=bold',
  pseudo: 'shape=ellipse color="gray50" fontcolor="gray30"',
  blocked: 'shape=box color="red" style=dashed',
} as const;

/** The `blocked` steps are drawn beside the graph. */
export function dotText({ synapses }: TransitionGraph, blocked: readonly BlockedStep[] = []): string {
  const vertex = (name: string, label: string, style: keyof typeof STYLES): string =>
    `  ${name} [label=${JSON.stringify(label)} ${STYLES[style]}]`;
  const lines = [
    "digraph transition {",
    ...synapses.map(({ action }) => vertex(`a${action.id}`, labelOf(action), action.kind)),
    ...blocked.map(({ key, node }, index) => vertex(`b${index + 1}`, `${key}\n${node}\n(blocked)`, "blocked")),
    ...synapses.flatMap(({ action, inputs }) => inputs.map((input) => `  a${input} -> a${action.id}`)),
    "}",
  ];
  return `${lines.join("\n")}\n`;
}

/** A cancellation has the key of the operation that it ends. */
function labelOf({ operation, operationKey, node, attributes }: GraphAction): string {
  if (operation === "stonith") return `fence (${attributes["CRM_meta_stonith_action"]})\n${node}`;
  const what = operation === "cancel" ? `cancel ${operationKey}` : operationKey;
  return node === undefined ? what : `${what}\n${node}`;
}
