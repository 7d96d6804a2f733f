// Sends edits to the coordinator, with the retries that are safe.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { isByAgent } from "../../kernel/cib/authors.ts";
import { childNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import { rebase } from "../../kernel/cib/rebase.ts";
import type { ChangeRequest, CibEdit, CibVersion } from "../../kernel/messages.ts";
import { FEATURES } from "../../kernel/release.ts";
import { CONFIRMATION } from "../../model/cib/confirmation.ts";
import { differsOnlyInRecords, keepSafetyState, PLUGIN_LOCK } from "../../model/records/safety-state.ts";
import { SystoleError } from "../../os/errors.ts";
import { changeParams } from "../../protocol/control/change-check.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import { recordedWho } from "../caller.ts";
import { readUndisturbedBase } from "../cib/history.ts";
import { queryCib, type Session, type VersionedCib } from "../session.ts";
import { watch } from "../watch.ts";
import type { Draft } from "./types.ts";

/** A new view may have to form before the cluster can decide. */
const CHANGE_TIMEOUT_MS = 60_000;
/** How often a change is sent again because only agents or the cluster itself have written. */
const REBASE_ATTEMPTS = 20;
/** The coordinator may refuse because of a version that this node commits only moments later. */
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

/** Agents and the cluster's own records change the configuration at any time, so they do not make a draft stale. */
export async function commit(
  session: Session,
  draft: Draft,
  { reason, acceptLoss, force = false, tolerates }: CommitOptions,
): Promise<ApiResult<"cib-change">> {
  const text = reason === undefined ? draft.summary : `${reason} (${draft.summary})`;
  const why = text.length > MAX_REASON_CHARACTERS ? `${text.slice(0, MAX_REASON_CHARACTERS)}…` : text;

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
    const change = requestForNode(session, request);
    const outcome = await send(session, changeParams(session.hello, change, force));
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
  const { confirmation: edits = CONFIRMATION, version, summary } = draft;
  // Agents repeat their writes, also in a stop without quorum, whose failure would fence the node.
  if (edits.length === 0 || isByAgent({ who: recordedWho(session.who) })) return { outcome: "done", version };

  // An earlier release reports each request as a change. No agent's parameters need a check.
  return await commit(session, { ...draft, edits, summary: `No change. ${summary}` }, { ...options, force: true });
}

/**
 * The draft's edits for a later CIB; undefined if an operator has changed that, or an agent an element that the draft
 * writes.
 */
async function rebasedEdits(
  session: Session,
  { edits, before, after, version }: Draft,
  head: Element,
): Promise<readonly CibEdit[] | undefined> {
  if (differsOnlyInRecords(before, head)) return edits.map((edit) => withRecordsOf(head, edit));

  const rebased = rebase({ base: before, wanted: after, head }, edits);
  if ("conflict" in rebased || (await readUndisturbedBase(session, version, head)) === undefined) return undefined;
  return edits.map((edit) =>
    edit.edit === "replace-configuration" ? { ...edit, element: rebased.configuration } : edit,
  );
}

/** An older node would reject `tolerates` and `acceptLoss`. Without them it is only stricter. */
function requestForNode({ hello }: Session, request: ChangeRequest): ChangeRequest {
  const { tolerates: _tolerates, acceptLoss: _acceptLoss, ...strict } = request;
  return (hello.featureLevel ?? 0) >= FEATURES.tolerantChanges ? request : strict;
}

/** A coordinator of an older release would accept the outdated records in a whole configuration. */
function withRecordsOf(cib: Element, edit: CibEdit): CibEdit {
  if (edit.edit !== "replace-configuration") return edit;
  const kept = keepSafetyState(withChildren(cib, [edit.element]), cib, ({ kind }) => kind === PLUGIN_LOCK).cib;
  return { ...edit, element: childNamed(kept, "configuration") ?? edit.element };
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
async function send(session: Session, params: ApiParams<"cib-change">): Promise<ApiResult<"cib-change">> {
  for (let attempt = 1; ; attempt += 1) {
    const outcome = await session.call("cib-change", params, { timeoutMs: CHANGE_TIMEOUT_MS });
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
