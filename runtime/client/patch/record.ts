// Reads and writes the patch record: the cluster property that says which node has the turn, and which nodes wait.

import { randomUUID } from "node:crypto";
import type { Element } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import { CONFIRMATION } from "../../model/cib/confirmation.ts";
import { PATCH_PROPERTY, type PatchRecord, patchRecordOf } from "../../model/records/patch-turn.ts";
import { clusterRecordEdit, recordNamed } from "../../model/records/safety-state.ts";
import { refused } from "../../os/errors.ts";
import { commitError } from "../change/commit.ts";
import { requireWholeCib } from "../cib/whole.ts";
import type { Session } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

export function readRecord(cib: Element): PatchRecord {
  requireWholeCib(cib);
  const record = patchRecordOf(cib);
  if (record !== undefined) return record;

  const text = `The property ${PATCH_PROPERTY} is damaged. If no node is being patched, run "systole patch --abort".`;
  throw refused("patch-halted", text);
}

/**
 * Writes the record as a compare-and-swap against `cib`. `Change` cannot do that: it sends its edits again unchanged if
 * only the cluster's records have changed.
 * @throws SystoleError `stale` if the configuration is no longer that of `cib`
 */
export async function writeRecord(session: Session, cib: Element, record: PatchRecord, why: string): Promise<void> {
  const value = record.turn === undefined && record.waiting.length === 0 ? undefined : JSON.stringify(record);
  const isUnchanged = value === recordNamed(cib, PATCH_PROPERTY)?.pair.attributes["value"];
  // CONFIRMATION is an edit without effect. It makes the coordinator check quorum and the version all the same.
  const edits = isUnchanged ? CONFIRMATION : [clusterRecordEdit(cib, PATCH_PROPERTY, value)];

  const change = { id: randomUUID(), edits, base: versionOf(cib), who: session.who, why };
  // `true` is `force`: it skips the node's check of agents and parameters.
  const params = { change, force: true };
  const outcome = await session.call("cib-change", params, { timeoutMs: QUERY_TIMEOUT_MS });
  if (outcome.outcome !== "done") throw commitError(outcome);
}
