// Node state that survives view changes, apart from the log.

import type { NodeLife, PastView } from "../messages.ts";
import type { Element } from "./element.ts";

export interface Carried {
  /** The published CIB. */
  shown: Element;
  lastView: PastView | undefined;
  sequence: number;
  fenced: NodeLife[];
  startOverride: boolean;
  nodeState: Element | undefined;
}

/** Records the latest incarnation of each node whose power-off was confirmed. */
export function noteFenced(carried: Carried, life: NodeLife): void {
  const known = carried.fenced.find((other) => other.id === life.id);
  if (known !== undefined && known.incarnation >= life.incarnation) return;
  const others = carried.fenced.filter((other) => other.id !== life.id);
  carried.fenced = [...others, life].sort((a, b) => a.id - b.id);
}
