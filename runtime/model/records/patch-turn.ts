// The record of `systole patch`, which patches one node at a time: which node has the turn, and which nodes wait for it
// (docs/internals/patching.md). The record is safety state (safety-state.ts), and never contains the patch command.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Check } from "typebox/value";
import type { Element } from "../../kernel/cib/element.ts";
import { tryParseJson } from "../values/text.ts";
import { recordNamed } from "./safety-state.ts";

export const PATCH_PROPERTY = "systole-patch";

const PatchTurn = Type.Object({
  /** Tells two runs on one node apart. */
  id: Type.String(),
  node: Type.String(),
  phase: Type.Enum(["draining", "running", "rebooting", "returning"]),
  /** When the phase becomes overdue. That raises an alert, but the node keeps the turn. */
  dueEpochMs: Type.Integer(),
  /** The boot of the machine on which the turn was taken. */
  bootId: Type.String(),
  /** The node was in standby before its turn. */
  wasStandby: Type.Boolean(),
  /** The replicas that could be promoted before the drain. They count as caught up once they can be promoted again. */
  promotable: Type.Array(Type.String()),
  /** Why patching has halted. */
  halt: Type.Optional(Type.String()),
});
export type PatchTurn = Static<typeof PatchTurn>;

const PatchRecord = Type.Object({ turn: Type.Optional(PatchTurn), waiting: Type.Array(Type.String()) });
export type PatchRecord = Static<typeof PatchRecord>;

/** The record, which is empty if none is stored. Undefined if it is damaged. */
export function patchRecordOf(cib: Element): PatchRecord | undefined {
  return parsePatchRecord(recordNamed(cib, PATCH_PROPERTY)?.pair.attributes["value"]);
}

function parsePatchRecord(text: string | undefined): PatchRecord | undefined {
  if (text === undefined) return { waiting: [] };
  const record = tryParseJson(text);
  return Check(PatchRecord, record) ? record : undefined;
}

/** The node whose absence is planned: it has the turn, which is neither halted nor overdue. */
export function nodeBeingPatched(cib: Element, epochMs: number): string | undefined {
  const turn = patchRecordOf(cib)?.turn;
  return turn !== undefined && turn.halt === undefined && epochMs < turn.dueEpochMs ? turn.node : undefined;
}

/**
 * The node that has the turn, on which a package may have started a second copy of a service. `values`: the cluster
 * properties.
 */
export function strayCopyNode(values: ReadonlyMap<string, string>): string | undefined {
  const turn = parsePatchRecord(values.get(PATCH_PROPERTY))?.turn;
  return turn?.halt === undefined ? turn?.node : undefined;
}

export function haltText(node: string, cause: string): string {
  return `Patching has halted on ${node}. ${cause} After the repair, free the turn with "systole patch --abort".`;
}

/** The message for a turn that has halted or is overdue. */
export function patchFailure(cib: Element, epochMs: number): string | undefined {
  const turn = patchRecordOf(cib)?.turn;
  if (turn === undefined || nodeBeingPatched(cib, epochMs) !== undefined) return undefined;
  if (turn.halt !== undefined) return haltText(turn.node, turn.halt);
  return `The patch of ${turn.node} is overdue (${turn.phase}). Check that machine. If the patch has died, free the turn with "systole patch --abort".`;
}

/** The member `patch` of the status. */
export function patchStatus(cib: Element) {
  const { turn, waiting = [] } = patchRecordOf(cib) ?? {};
  if (turn === undefined) return undefined;

  const phase = turn.halt === undefined ? turn.phase : "halted";
  const queue = waiting.length === 0 ? "" : ` Waiting: ${waiting.join(", ")}.`;
  return { node: turn.node, phase, waiting, text: `${turn.node} has the turn to be patched (${phase}).${queue}` };
}
