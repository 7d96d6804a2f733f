// Sends edits to the coordinator, with the retries that are safe.
//
// The coordinator refuses edits as `stale` if the configuration has changed since they were computed. If only agents or
// the cluster itself have written, the edits are sent again from here. After an operator's change, change.ts computes
// new ones. The cluster's records are the entries that it maintains in the configuration itself.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { isByAgent } from "../../kernel/cib/authors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { rebase } from "../../kernel/cib/rebase.ts";
import type { ChangeRequest, CibEdit, CibVersion } from "../../kernel/messages.ts";
import { CONFIRMATION } from "../../model/cib/confirmation.ts";
import { changedFiles } from "../../model/files/configured.ts";
import { differsOnlyInRecords } from "../../model/records/safety-state.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import { recordedWho } from "../caller.ts";
import { readUndisturbedBase } from "../cib/history.ts";
import { queryCib, type Session, type VersionedCib } from "../session.ts";
import { watch } from "../watch.ts";
import type { Draft } from "./types.ts";

/** A new view may have to form before the cluster can decide. */
const CHANGE_TIMEOUT_MS = 60_000;
/** Before that, the members store new files, and up to four nodes check them twice. */
const FILES_TIMEOUT_MS = 360_000;
/**
 * How often a change is sent again after a stale refusal that only the writes of agents or of the cluster have caused.
 */
const REBASE_ATTEMPTS = 20;
/** How long to wait for a newer version after a stale refusal. This node may commit that version moments later. */
const CATCH_UP_TIMEOUT_MS = 2_000;
const MAX_REASON_CHARACTERS = 500;
/** How often a change with an unknown outcome is sent. */
const UNKNOWN_ATTEMPTS = 3;
const UNKNOWN_PAUSE_MS = 500;

/** Refusals by a node that cannot reach a coordinator. They say nothing about earlier attempts (`ChangeOutcome`). */
const LOCAL_REFUSALS: ReadonlySet<string> = new Set(["no-quorum", "unavailable"]);

export interface CommitOptions {
  readonly reason?: string | undefined;
  readonly acceptLoss?: boolean;
  readonly force: boolean | undefined;
  readonly tolerates: NonNullable<ChangeRequest["tolerates"]>;
}

/**
 * Sends a draft to the coordinator. Agents and the cluster write to the configuration at any time, so a draft that is
 * stale only because of their writes is rebased and sent again.
 */
export async function commit(
  session: Session,
  draft: Draft,
  { reason, acceptLoss, force = false, tolerates }: CommitOptions,
): Promise<ApiResult<"cib-change">> {
  const text = reason === undefined ? draft.summary : `${reason} (${draft.summary})`;
  const why = text.length > MAX_REASON_CHARACTERS ? `${text.slice(0, MAX_REASON_CHARACTERS)}…` : text;

  const timeoutMs = changedFiles(draft.before, draft.after).length === 0 ? CHANGE_TIMEOUT_MS : FILES_TIMEOUT_MS;

  let { edits, version: base } = draft;
  for (let attempt = 1; ; attempt += 1) {
    const request = {
      id: randomUUID(),
      edits,
      base,
      tolerates,
      who: session.who,
      why,
      ...(acceptLoss === true && { acceptLoss }),
    };
    const outcome = await send(session, { change: request, force }, timeoutMs);
    if (outcome.outcome !== "refused" || outcome.code !== "stale" || attempt >= REBASE_ATTEMPTS) return outcome;

    const next = await cibAfter(session, base);
    const rebased = next && (await rebasedEdits(session, draft, next.cib));
    if (next === undefined || rebased === undefined) return outcome;
    [edits, base] = [rebased, next.version];
  }
}

/** Sends a draft without edits. It is refused wherever a change would be: without quorum, or as stale. */
export async function confirmUnchanged(
  session: Session,
  draft: Draft,
  options: CommitOptions,
): Promise<ApiResult<"cib-change">> {
  const { confirmation: edits = CONFIRMATION, version } = draft;
  // An agent's write that changes nothing succeeds at once. Agents also write during a stop without quorum, where a
  // refusal would fail the stop and fence the node.
  if (edits.length === 0 || isByAgent({ who: recordedWho(session.who) })) return { outcome: "done", version };

  // `force` skips the check of agents and parameters, which are unchanged.
  return await commit(session, { ...draft, edits }, { ...options, force: true });
}

/**
 * Adapts the draft's edits to the later CIB `head`. Undefined if an operator has changed the configuration since, or if
 * an agent has changed an element that the draft writes.
 */
async function rebasedEdits(
  session: Session,
  { edits, before, after, version }: Draft,
  head: Element,
): Promise<readonly CibEdit[] | undefined> {
  if (differsOnlyInRecords(before, head)) return edits;

  const rebased = rebase({ base: before, wanted: after, head }, edits);
  if ("conflict" in rebased || (await readUndisturbedBase(session, version, head)) === undefined) return undefined;
  return edits.map((edit) =>
    edit.edit === "replace-configuration" ? { ...edit, element: rebased.configuration } : edit,
  );
}

/** The first CIB with a later configuration; undefined if this node does not get there in time. */
async function cibAfter(session: Session, { adminEpoch, epoch }: CibVersion): Promise<VersionedCib | undefined> {
  for await (const _ of watch(session, { timeoutMs: CATCH_UP_TIMEOUT_MS })) {
    const now = await queryCib(session);
    if (now.version.adminEpoch !== adminEpoch || now.version.epoch !== epoch) return now;
  }
  return undefined;
}

/** Retries an unknown outcome under the same id, so the change is never applied twice. */
async function send(
  session: Session,
  params: ApiParams<"cib-change">,
  timeoutMs: number,
): Promise<ApiResult<"cib-change">> {
  for (let attempt = 1; ; attempt += 1) {
    const outcome = await session.call("cib-change", params, { timeoutMs });
    if (attempt > 1 && outcome.outcome === "refused" && LOCAL_REFUSALS.has(outcome.code)) {
      return { outcome: "unknown", reason: `An earlier request has no answer yet, and now: ${outcome.reason}` };
    }
    if (outcome.outcome !== "unknown" || attempt >= UNKNOWN_ATTEMPTS) return outcome;
    await sleep(UNKNOWN_PAUSE_MS);
  }
}

export function commitError(outcome: Exclude<ApiResult<"cib-change">, { outcome: "done" }>): SystoleError {
  if (outcome.outcome === "refused") {
    const category = outcome.code.startsWith("invalid") ? "data" : "failed";
    return new SystoleError({ relayed: outcome.code }, `Refused, nothing was changed: ${outcome.reason}`, { category });
  }
  const text = `It is unknown whether the change was made: ${outcome.reason} Check "systole status" or "systole cib query" before you retry.`;
  return new SystoleError("unknown", text);
}
