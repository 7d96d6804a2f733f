// Sightings: what a node finds in a maintenance, where that differs from its operation history or competes with a copy
// on another node. They are recorded beside the stray copies (strays.ts), and lapse in the same way.
//
// Nodes look at different times, so two sightings alone may be the two ends of a move. A node therefore looks again when
// another reports a rival, and notes if it has found its own copy after that. Two such notes prove a double run.

import type { Element } from "../../../kernel/cib/element.ts";
import { idOf } from "../../cib/elements.ts";
import { nodeStates } from "../../cib/status-section.ts";
import { historiesOf } from "../../history/entries.ts";
import { recordedSightings, type Sighting, type Stray } from "../preflight.ts";
import { settledIn, straysIn } from "./strays.ts";

const TWO_COPIES = "It runs twice during the maintenance.";
const TWO_PRIMARIES = "It has two primaries during the maintenance.";

export interface PlacedSighting extends Sighting {
  readonly node: string;
  /** It differs from the history. */
  readonly isChanged: boolean;
}

/** The sightings in a <node_state> that still count. */
export function sightingsIn(state: Element | undefined): PlacedSighting[] {
  const recorded = recordedSightings(state);
  if (recorded.length === 0) return [];

  const node = state?.attributes["uname"] ?? "";
  const histories = new Map(historiesOf(state).map((history) => [idOf(history), history]));
  return recorded.flatMap((sighting) => {
    const history = histories.get(sighting.instance);
    const settled = history && settledIn(history);
    return settled?.callId === sighting.callId
      ? { ...sighting, node, isChanged: settled.state !== sighting.state }
      : [];
  });
}

export function allSightings(cib: Element): PlacedSighting[] {
  return nodeStates(cib).flatMap(sightingsIn);
}

/**
 * The copies in a <node_state> that are critical: the stray ones, and those that were started or promoted by hand and
 * provably have a rival.
 */
export function reportedCopiesIn(cib: Element, state: Element | undefined): Stray[] {
  const doubles = sightingsIn(state)
    .filter(({ isChanged, hasRival }) => isChanged && hasRival)
    .filter(({ instance, node }) =>
      allSightings(cib).some((other) => other.instance === instance && other.node !== node && other.hasRival),
    );
  return [
    ...straysIn(state),
    ...doubles.map(({ instance, callId, state: role }) => ({
      instance,
      callId,
      reason: role === "promoted" ? TWO_PRIMARIES : TWO_COPIES,
    })),
  ];
}
