// The state that a node carries in memory from one view to the next, apart from the log.

import type { NodeIncarnation, PastView } from "../messages.ts";
import type { Element } from "./element.ts";

/**
 * How long an override lasts: enough to confirm the absent nodes off. A forgotten one must not decide a later failure.
 */
export const OVERRIDE_LIFETIME_MS = 600_000;

/** The operator's acceptance of data loss, by `systole cib recover --accept-loss`. */
interface Override {
  readonly untilMs: number;
  /** It was given on this node. */
  readonly isLocal: boolean;
  /** When it was given, if it also chooses this node's store over the others. */
  readonly chosenMs?: number;
}

export interface CarriedState {
  /** The CIB as this node has last published it. */
  published: Element;
  /** The last established view, and how many of its entries `published` includes. */
  lastView: PastView | undefined;
  sequence: number;
  /** The fences confirmed since the last primary view. */
  fenced: NodeIncarnation[];
  override?: Override | undefined;
  /** Since when all established views have been primary. */
  primarySinceMs?: number | undefined;
  /** A view has waited in a conflict of eras, and none has been primary since. */
  awaitsChoice?: boolean;
  /** This node's own <node_state>, for the next state exchange. */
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
