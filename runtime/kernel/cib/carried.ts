// Node state that survives view changes, apart from the log.

import type { NodeIncarnation, PastView } from "../messages.ts";
import type { Element } from "./element.ts";

/** Time for the operator to confirm the absent nodes. A forgotten acceptance must not decide a later failure. */
export const OVERRIDE_LIFETIME_MS = 600_000;

/** The operator's acceptance of a loss. */
interface Override {
  readonly untilMs: number;
  /** It was given on this node. */
  readonly isLocal: boolean;
  /** Its time, if it also prefers the store of this node. */
  readonly chosenMs?: number;
}

export interface CarriedState {
  /** The published CIB. */
  shown: Element;
  lastView: PastView | undefined;
  sequence: number;
  fenced: NodeIncarnation[];
  override?: Override | undefined;
  /** Since when all established views have been primary. */
  primarySinceMs?: number | undefined;
  /** A view has waited in a conflict of eras, and none has been primary since. */
  awaitsChoice?: boolean;
  nodeState: Element | undefined;
}

/** Records an acceptance that was given on another member. */
export function recordOverride(carried: CarriedState, nowMs: number): void {
  carried.override ??= { untilMs: nowMs + OVERRIDE_LIFETIME_MS, isLocal: false };
}

/** Records the latest incarnation of each node whose power-off was confirmed. */
export function recordFenced(carried: CarriedState, node: NodeIncarnation): void {
  const known = carried.fenced.find((other) => other.id === node.id);
  if (known !== undefined && known.incarnation >= node.incarnation) return;
  const others = carried.fenced.filter((other) => other.id !== node.id);
  carried.fenced = [...others, node].sort((a, b) => a.id - b.id);
}
