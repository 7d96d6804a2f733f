// The history entries that a simulated operation leaves.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { formatTransitionKey, notifyKey, operationKey } from "../../model/cib/operation-key.ts";
import { filterChildren } from "../../model/cib/sections.ts";
import { appliesAtStart } from "../../model/files/parameters.ts";
import { digestText, filterForDigest } from "../../model/history/digest-text.ts";
import {
  ENTRY,
  isLastFailure,
  isLastOperation,
  lastFailureId,
  lastOperationId,
  recordedResult,
  recordedStatus,
  STATUS,
} from "../../model/history/entries.ts";
import { type Author, entryElement, type NewEntry } from "../../model/history/entry-element.ts";
import { isReload } from "../../model/history/failed-reload.ts";
import { recordedReload } from "../../model/history/reload.ts";
import { leadingInteger } from "../../model/values/score.ts";
import { ORIGIN, withMerged } from "./status-edit.ts";

const AUTHOR: Author = { origin: ORIGIN["crm-debug-origin"], featureSet: "3.20.5" };
const ROLE_CHANGES: ReadonlySet<string | undefined> = new Set(["start", "promote", "demote"]);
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
 * Adds a result to an lrm_resource. An entry that is overwritten keeps what only an agent could renew, such as the
 * list of the parameters that force a restart.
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
  const digestOf = (counts?: (name: string) => boolean) =>
    attributes && md5Hex(digestText(filterForDigest(new Map(Object.entries(attributes))), counts));
  const details = given({
    "op-digest": digestOf(),
    migrate_source: isMigration(operation) ? attributes?.["CRM_meta_migrate_source"] : undefined,
    migrate_target: isMigration(operation) ? attributes?.["CRM_meta_migrate_target"] : undefined,
  });
  const entries = entryIds({ ...ran, operation }).map((id) => {
    const former = childNamed(history, ENTRY, id)?.attributes ?? {};
    const names = former["op-force-restart"];
    const isListed = (name: string) =>
      names === undefined || names.split(" ").includes(name) || appliesAtStart(name, names);
    const renewed = given({ "op-restart-digest": former["op-restart-digest"] && digestOf(isListed) });
    return entryElement({ id, ...entry }, AUTHOR, { ...details, ...renewed });
  });

  return filterChildren(entries.reduce(withMerged, history), (child) => !isOutdated(child, operation));
}

/**
 * True if a new result of `operation` makes this entry obsolete. That holds for a pending entry, because an executor
 * runs the operations of a resource one by one. After a start, it also holds for the separate entries in which old
 * Pacemaker versions recorded each change of role, and which no later result would replace.
 */
function isOutdated(entry: Element, operation: string): boolean {
  if (recordedStatus(entry) === STATUS.pending) return true;
  const isSeparate = !isLastOperation(entry) && !isLastFailure(entry) && recordedResult(entry) === OCF.ok;
  return operation === "start" && isSeparate && ROLE_CHANGES.has(entry.attributes["operation"]);
}

function isMigration(operation: string): boolean {
  return operation === "migrate_to" || operation === "migrate_from";
}

function lastCallId(history: Element): number {
  const ids = childrenNamed(history, ENTRY).map(({ attributes }) => leadingInteger(attributes["call-id"] ?? ""));
  return Math.max(0, ...ids.map((id) => id ?? 0));
}

/**
 * The ids of the entries that a result overwrites. The history has one entry for the last failure, one for the last
 * one-shot operation, and one for each other kind.
 */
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
