// Node state that survives view changes, apart from the log.

import type { NodeIncarnation, PastView } from "../messages.ts";
import type { Element } from "./element.ts";

export interface CarriedState {
  /** The published CIB. */
  shown: Element;
  lastView: PastView | undefined;
  sequence: number;
  fenced: NodeIncarnation[];
  startOverride: boolean;
  nodeState: Element | undefined;
}

/** Records the latest incarnation of each node whose power-off was confirmed. */
export function recordFenced(carried: CarriedState, node: NodeIncarnation): void {
  const known = carried.fenced.find((other) => other.id === node.id);
  if (known !== undefined && known.incarnation >= node.incarnation) return;
  const others = carried.fenced.filter((other) => other.id !== node.id);
  carried.fenced = [...others, node].sort((a, b) => a.id - b.id);
}
