// Decides whose turn it is, and computes each next value of the record. No I/O. See docs/internals/patching.md. The
// record is a cluster property that names the node that has the turn to be patched, and the waiting nodes.

import type { PatchRecord, PatchTurn } from "../../model/records/patch-turn.ts";

/** How long a node waits for less loaded nodes to join the queue. Ansible and timers start all nodes within this. */
export const GATHER_MS = 8_000;
/**
 * How long a node lets a less loaded node in the queue go first. That node takes a free turn within seconds, unless its
 * command was killed or it cannot be spared.
 */
export const PASS_OVER_MS = 20_000;

export interface Waiter {
  readonly node: string;
  readonly waitedMs: number;
  /** How long the turn has been free while this node could be spared. */
  readonly readyMs: number;
}

/**
 * The node that should go before this one, if any. Less loaded nodes go first. This node waits for such a node up to
 * PASS_OVER_MS if that is in the queue, and up to GATHER_MS if it has yet to join. Without these limits, a node that is
 * never patched would hold up the others. `loads`: what the drain of each online member would interrupt.
 */
export function predecessorOf(
  { waiting }: PatchRecord,
  { node, waitedMs, readyMs }: Waiter,
  loads: ReadonlyMap<string, number>,
): string | undefined {
  const lighter = [...loads].flatMap(([name, load]) => (load < (loads.get(node) ?? 0) ? name : []));
  return lighter.find((name) => (waiting.includes(name) ? readyMs < PASS_OVER_MS : waitedMs < GATHER_MS));
}

export function withWaiter(record: PatchRecord, node: string): PatchRecord {
  return record.waiting.includes(node) ? record : { ...record, waiting: [...record.waiting, node] };
}

/**
 * Takes the turn if it is free. That empties the queue, to drop the nodes whose commands were killed: the others join
 * it again.
 */
export function withTurn(record: PatchRecord, turn: PatchTurn): PatchRecord {
  return record.turn === undefined ? { turn, waiting: [] } : record;
}

/** The turn of this run, unless it has halted or was aborted. */
export function activeTurn({ turn }: PatchRecord, id: string): PatchTurn | undefined {
  return turn?.id === id && turn.halt === undefined ? turn : undefined;
}

export type TurnUpdate = Pick<PatchTurn, "phase" | "dueEpochMs"> | { readonly halt: string };

export function withUpdate(record: PatchRecord, id: string, update: TurnUpdate): PatchRecord {
  const turn = activeTurn(record, id);
  return turn === undefined ? record : { ...record, turn: { ...turn, ...update } };
}

/** Removes a run from the queue, and frees its turn. A halted turn stays. */
export function withoutRun(record: PatchRecord, { id, node }: Pick<PatchTurn, "id" | "node">): PatchRecord {
  const waiting = record.waiting.filter((name) => name !== node);
  return activeTurn(record, id) === undefined ? { ...record, waiting } : { waiting };
}
