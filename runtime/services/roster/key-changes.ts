// Cluster key rotation. Each phase begins only after every node has completed the previous one, so any two nodes always
// share a key.
//
// In the phase "learn", each node stores the new key and accepts it. In "use", each sends with it. In "forget", each
// deletes the old key. Only "learn" can be rolled back, to "dropped". Keys are named by their fingerprints.

import type { NodeId } from "../../kernel/membership/view.ts";
import { isUnderWay, type KeyChange, type KeyState, type Roster } from "../../model/records/roster.ts";
import type { NodeFiles, Refusal, RosterCommand, RosterOrder } from "./contract.ts";

/** A change is rolled back if the key has not reached all nodes by then. */
export const LEARN_TIMEOUT_MS = 30_000;

/** Begins a change, and revokes the current invitation. */
export function beginKeyChange(
  state: KeyState,
  { fingerprint, generated }: Extract<RosterCommand, { command: "change-key" }>,
  absent: readonly string[],
  files: readonly NodeFiles[],
): KeyState | Refusal {
  const { change } = state;
  if (isUnderWay(change)) return change.fingerprint === fingerprint ? state : keyChangeUnderWay(change);
  // Do not overwrite the record of the last change while a node still needs it to delete a key that was rolled back.
  if (change !== undefined && files.some((own) => keyOrder(change, own) !== undefined))
    return { refused: `A node has not deleted the key ${change.fingerprint} yet. "systole events" may say why.` };
  if (absent.length === 0) return { change: { fingerprint, phase: "learn", generated } };
  const how = "Start them, or remove them from the cluster (systole member remove)";
  return { refused: `${absent.join(", ")} would keep the old key and be locked out. ${how}.` };
}

export function dropKeyChange(state: KeyState, fingerprint: string): KeyState {
  const { change } = state;
  if (change?.phase !== "learn" || change.fingerprint !== fingerprint) return state;
  return { ...state, change: { ...change, phase: "dropped" } };
}

export function keyChangeUnderWay({ fingerprint }: KeyChange): Refusal {
  const how = `It completes by itself when all nodes are online; "systole status" shows it until then`;
  return { refused: `The change to the key ${fingerprint} is under way. ${how}.` };
}

/** The next phase if the members' files allow it, otherwise the current one. */
export function nextPhase(
  { fingerprint, phase }: KeyChange,
  roster: Roster,
  files: ReadonlyMap<NodeId, NodeFiles>,
  isOverdue: boolean,
): KeyChange["phase"] {
  const all = (holds: (own: NodeFiles) => boolean) =>
    [...files.values()].every(holds) && roster.nodes.every(({ id }) => files.has(id));
  switch (phase) {
    case "learn":
      if (all(({ key, otherKey }) => key === fingerprint || otherKey === fingerprint)) return "use";
      // Roll back if the time is over, or if any node is offline.
      return isOverdue || !all(() => true) ? "dropped" : phase;
    case "use":
      return all(({ key }) => key === fingerprint) ? "forget" : phase;
    case "forget":
      return all(({ otherKey }) => otherKey === undefined) ? "done" : phase;
    default:
      return phase;
  }
}

/** The step that a node with these files must take in the committed phase. */
export function keyOrder(change: KeyChange | undefined, { key, otherKey }: NodeFiles): RosterOrder | undefined {
  if (change === undefined) return undefined;
  const { fingerprint, phase, generated } = change;
  if (phase === "use" && key !== fingerprint) return { order: "key", step: "use", fingerprint };
  if (phase === "forget" && otherKey !== undefined) return { order: "key", step: "forget", fingerprint };
  if (phase === "dropped" && generated && otherKey === fingerprint) return { order: "key", step: "drop", fingerprint };
  return undefined;
}
