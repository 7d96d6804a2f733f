// The history entries that a simulated operation leaves.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { formatTransitionKey, notifyKey, operationKey } from "../../model/cib/operation-key.ts";
import { digestText, filterForDigest } from "../../model/history/digest-text.ts";
import { ENTRY, lastFailureId, lastOperationId, STATUS } from "../../model/history/entries.ts";
import { type Author, entryElement, type NewEntry } from "../../model/history/entry-element.ts";
import { isReload } from "../../model/history/failed-reload.ts";
import { recordedReload } from "../../model/history/reload.ts";
import { leadingInteger } from "../../model/values/score.ts";
import { ORIGIN, withMerged } from "./status-edit.ts";

const AUTHOR: Author = { origin: ORIGIN["crm-debug-origin"], featureSet: "3.20.5" };
const FAKE_COORDINATOR = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

export interface FakeResult {
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
  /** The expected and the actual result. */
  readonly target: number;
  readonly result: number;
  /** Used only for a failure. */
  readonly exitReason: string;
  readonly node: string;
  /** The operation's parameters and meta attributes, if known. */
  readonly attributes?: Readonly<Record<string, string>>;
}

export interface Recorder {
  readonly nowEpochSeconds: number;
  readonly md5Hex: (text: string) => string;
}

/** The time of the newest result in a CIB's history; 0 if there is none. */
export function newestChange(element: Element): number {
  const own = element.name === ENTRY ? leadingInteger(element.attributes["last-rc-change"] ?? "") : undefined;
  return element.children.reduce((newest, child) => Math.max(newest, newestChange(child)), own ?? 0);
}

/**
 * Adds a result to an lrm_resource. An entry that is overwritten keeps what only an agent could renew, such as its
 * restart digest.
 */
export function withResult(history: Element, ran: FakeResult, { nowEpochSeconds, md5Hex }: Recorder): Element {
  const { resource, intervalMs, result, attributes } = ran;
  const operation = isReload(ran.operation) ? recordedReload(history) : ran.operation;
  const callId = lastCallId(history) + 1;
  const key = { action: callId, transition: -1, expectedResult: ran.target, coordinator: FAKE_COORDINATOR };

  const entry: Omit<NewEntry, "id"> = {
    operationKey: operationKey(resource, operation, intervalMs),
    operation,
    transitionKey: formatTransitionKey(key),
    reason: result === ran.target || isMigration(operation) ? "" : ran.exitReason,
    node: ran.node,
    callId,
    result,
    status: STATUS.done,
    intervalMs,
    epochSeconds: nowEpochSeconds,
    execTimeMs: 0,
    queueTimeMs: 0,
  };
  const details = given({
    "op-digest": attributes && md5Hex(digestText(filterForDigest(new Map(Object.entries(attributes))))),
    migrate_source: isMigration(operation) ? attributes?.["CRM_meta_migrate_source"] : undefined,
    migrate_target: isMigration(operation) ? attributes?.["CRM_meta_migrate_target"] : undefined,
  });
  const entries = entryIds({ ...ran, operation }).map((id) => entryElement({ id, ...entry }, AUTHOR, details));
  return entries.reduce(withMerged, history);
}

function isMigration(operation: string): boolean {
  return operation === "migrate_to" || operation === "migrate_from";
}

function lastCallId(history: Element): number {
  const ids = childrenNamed(history, ENTRY).map(({ attributes }) => leadingInteger(attributes["call-id"] ?? ""));
  return Math.max(0, ...ids.map((id) => id ?? 0));
}

/** The history has one entry for the last failure, one for the last one-shot operation, and one for each other kind. */
function entryIds({ resource, operation, intervalMs, target, result, attributes = {} }: FakeResult): string[] {
  if (operation === "notify") {
    const { CRM_meta_notify_type: kind = "post", CRM_meta_notify_operation: subject = operation } = attributes;
    return [notifyKey(resource, kind, subject)];
  }

  const key = operationKey(resource, operation, intervalMs);
  if (isMigration(operation)) return [key];
  if (result === target) return [intervalMs > 0 ? key : lastOperationId(resource)];
  return [lastFailureId(resource), ...(intervalMs > 0 ? [] : [lastOperationId(resource)])];
}
