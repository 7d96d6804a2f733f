// Builds the operation history (<lrm_resource>, <lrm_rsc_op>) in the form of Pacemaker 2.1.5, checked with
// crm_simulate. The executor keeps it for its own node, and the coordinator writes the same into the status section.

import { type Element, element, withAttributes } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { operationKey, parseTransitionKey } from "../../model/cib/operation-key.ts";
import { RESTART_REQUESTED } from "../../model/edits/restart.ts";
import { appliesAtStart } from "../../model/files/parameters.ts";
import { DOUBT, type Doubt, readDoubt } from "../../model/history/doubts.ts";
import {
  ASSUMED,
  isLastFailure,
  isLastOperation,
  isMigration,
  lastFailureId,
  lastOperationId,
  ORPHAN_ON_FAIL,
  ORPHAN_TIMEOUT,
  STATUS,
} from "../../model/history/entries.ts";
import { type Author, entryElement, type NewEntry } from "../../model/history/entry-element.ts";
import { isReload } from "../../model/history/failed-reload.ts";
import { recordedReload } from "../../model/history/reload.ts";
import { PROGRESS } from "../../model/history/stop-rules.ts";
import type { ParameterNotes } from "../calls.ts";
import { isProbeOperation, type Operation, type OperationResult, type OperationStatus } from "../operation.ts";
import { isRefusedReload, isSurvivedReload } from "./run.ts";

/** The feature set of Pacemaker 2.1.5. */
export const CRM_FEATURE_SET = "3.16.2";
export const NODE_AUTHOR: Author = { origin: "do_update_resource", featureSet: CRM_FEATURE_SET };

const STATUS_NUMBERS: Readonly<Record<OperationStatus, number>> = {
  done: STATUS.done,
  cancelled: STATUS.cancelled,
  timeout: STATUS.timedOut,
  error: STATUS.error,
  "not-installed": STATUS.notInstalled,
};

export function statusNumber(status: OperationStatus): number {
  return STATUS_NUMBERS[status];
}

/** The exit code that the plan expects: 7 for a probe, 8 for a monitor of the promoted role, otherwise 0. */
export function expectedRc(operation: Operation): number {
  return parseTransitionKey(operation.transitionKey)?.expectedResult ?? 0;
}

/** True for an unexpected exit code or an incomplete execution. */
export function isFailure(result: OperationResult): boolean {
  if (result.status === "cancelled" || isRefusedReload(result)) return false;
  return result.status !== "done" || withoutDegradation(result.rc) !== expectedRc(result.operation);
}

/**
 * A probe has found the resource running or promoted. The plan and the history take that as unexpected, as Pacemaker's
 * do, but nothing has failed.
 */
export function isFoundActive({ operation, status, rc }: OperationResult): boolean {
  const code = withoutDegradation(rc);
  return isProbeOperation(operation) && status === "done" && (code === OCF.ok || code === OCF.promoted);
}

/** A probe could not tell, and nothing else is known. That is unexpected too, but no failure of the resource. */
export function isFoundUnknown({ operation, rc }: OperationResult): boolean {
  return rc === OCF.unknown && UNKNOWN_NOTE in operation.meta;
}

/** True for an operation that changes the resource's state, and so ends its recurring monitors. */
export function endsRecurring(operation: Operation): boolean {
  return operation.intervalMs === 0 && operation.action !== "monitor" && operation.action !== "notify";
}

export function isRecorded(operation: Operation): boolean {
  return operation.action !== "notify" && operation.action !== "cancel" && operation.action !== "delete";
}

/** Computes the digest of an operation's parameters (op-digest). */
export type OperationDigest = (operation: Operation) => string;

/**
 * Notes are facts that the executor adds to a result. They travel as meta attributes of the operation, so that every
 * release can decode the message.
 */
const RESTART_NOTE = "restart_parameters";
const SECRET_NOTE = "secret_parameters";
export const PROGRESS_NOTE = "systole_progress";
export const UNKNOWN_NOTE = "systole_assumed";
const DOUBT_NOTE = "systole_doubt";

export function withDoubt(operation: Operation, doubt: Doubt | undefined): Operation {
  return doubt === undefined ? operation : { ...operation, meta: { ...operation.meta, [DOUBT_NOTE]: doubt } };
}

/** Whether the operation has not reached its agent. */
export function isUncalled({ operation, reason }: OperationResult): boolean {
  return readDoubt(operation.meta[DOUBT_NOTE], reason) === "uncallable";
}

/** Attaches the agent's parameter metadata, because only the executing node may have the agent. */
export function withNotes(operation: Operation, notes: ParameterNotes | undefined): Operation {
  if (notes === undefined) return operation;
  const meta: Record<string, string> = { ...operation.meta };
  if (notes.restart !== undefined) meta[RESTART_NOTE] = notes.restart.join(" ");
  if (notes.secret !== undefined && notes.secret.length > 0) meta[SECRET_NOTE] = notes.secret.join(" ");
  return { ...operation, meta };
}

/**
 * Turns the notes into attributes of a history entry. The extra digests let the scheduler recognise changes that need a
 * restart, or that affect only secrets. As in Pacemaker, each name in a list is enclosed in spaces.
 */
function noteAttributes(operation: Operation, digest: OperationDigest): Element["attributes"] {
  const {
    [RESTART_NOTE]: restart,
    [SECRET_NOTE]: secret,
    [PROGRESS_NOTE]: progress,
    [DOUBT_NOTE]: doubt,
  } = operation.meta;
  const digestOf = (isMeant: (name: string) => boolean): string => {
    const parameters = Object.entries(operation.parameters).filter(([name]) => isMeant(name));
    return digest({ ...operation, parameters: Object.fromEntries(parameters) });
  };

  const attributes: Record<string, string> = progress === undefined ? {} : { [PROGRESS]: progress };
  if (UNKNOWN_NOTE in operation.meta) attributes[ASSUMED] = "true";
  if (doubt !== undefined) attributes[DOUBT] = doubt;
  if (restart !== undefined && operation.intervalMs === 0) {
    const names = restart.split(" ");
    attributes["op-force-restart"] = ` ${restart} `;
    attributes["op-restart-digest"] = digestOf((name) => names.includes(name) || appliesAtStart(name, restart));
  }
  if (secret !== undefined) {
    const names = secret.split(" ");
    attributes["op-secure-params"] = ` ${secret} `;
    attributes["op-secure-digest"] = digestOf((name) => !names.includes(name));
  }
  return attributes;
}

/**
 * The attributes that `withOutdatedStart` takes from the earlier entry. One that is absent there stays absent, because
 * the demotion's own restart digest would turn the restart into a reload.
 */
const AS_STARTED = [
  "call-id",
  "op-digest",
  "op-force-restart",
  "op-restart-digest",
  "op-secure-params",
  "op-secure-digest",
];

/**
 * A restart for changed parameters begins with a demote, whose result overwrites the only entry with the old digest. A
 * replan at that moment would forget the restart, so that entry is kept as a start until the next stop or start.
 */
function withOutdatedStart(
  entries: readonly Element[],
  result: OperationResult,
  nodeName: string,
  digest: OperationDigest,
): Element[] {
  const { operation } = result;
  const id = operationKey(operation.resource.id, "start", 0);
  if (operation.action !== "demote") return entries.filter((entry) => entry.attributes["id"] !== id);

  const last = entries.find((entry) => entry.attributes["id"] === lastOperationId(operation.resource.id))?.attributes;
  const isOutdated = last !== undefined && last["operation"] !== "demote" && last["op-digest"] !== digest(operation);
  if (!isOutdated || isFailure(result) || isPending(last)) return [...entries];

  const kept = AS_STARTED.map((name) => [name, last[name]]);
  const start = { ...Object.fromEntries(kept), operation: "start", operation_key: id };
  const others = entries.filter((entry) => entry.attributes["id"] !== id);
  return [...others, withAttributes(entryOf(id, result, nodeName, digest), start)];
}

/**
 * Removes the migrations before the last start or stop. A probe is about to replace that entry, and the migrations,
 * with their old digests, would then count again.
 */
function withoutPastMigrations(entries: readonly Element[]): Element[] {
  const last = entries.find(isLastOperation)?.attributes;
  const lastCallId = last?.["operation"] === "monitor" ? 0 : Number(last?.["call-id"] ?? 0);
  const isPast = ({ attributes }: Element) => !isPending(attributes) && Number(attributes["call-id"]) < lastCallId;
  return entries.filter((entry) => !(isMigration(entry.attributes["operation"] ?? "") && isPast(entry)));
}

/** Returns the resource's history (<lrm_resource>) with this result added. */
export function recordResult(
  previous: Element | undefined,
  result: OperationResult,
  nodeName: string,
  digest: OperationDigest,
): Element {
  const { resource } = result.operation;
  const attributes = {
    id: resource.id,
    class: resource.class,
    provider: resource.provider,
    type: resource.type,
    // Once a guest or a replica is deleted, nothing else tells in which resource it runs.
    container:
      resource.type === "remote"
        ? (result.operation.meta["container"] ?? previous?.attributes["container"])
        : undefined,
    [ORPHAN_TIMEOUT]: previous?.attributes[ORPHAN_TIMEOUT],
    [ORPHAN_ON_FAIL]: previous?.attributes[ORPHAN_ON_FAIL],
  };

  let entries = [...(previous?.children ?? [])];
  if (endsRecurring(result.operation)) entries = entries.filter((entry) => !isRecurring(entry));
  if (endsRecurring(result.operation)) entries = withOutdatedStart(entries, result, nodeName, digest);
  if (isProbeOperation(result.operation)) entries = withoutPastMigrations(entries);
  if (isRecorded(result.operation)) {
    for (const id of entryIds(result)) {
      const entry = entryOf(id, result, nodeName, digest, previous);
      const at = entries.findIndex((candidate) => candidate.attributes["id"] === id);
      if (at < 0) entries.push(entry);
      else entries[at] = entry;
    }
  }

  return element("lrm_resource", attributes, entries);
}

/** Pacemaker's call-id for a pending operation. */
export const PENDING_CALL_ID = -1;

export function isPending(attributes: Element["attributes"]): boolean {
  return attributes["op-status"] === `${STATUS.pending}`;
}

/**
 * The actions that activate a resource. The scheduler must know when one is pending. During any other operation, the
 * existing history is accurate enough.
 */
export const ACTIVATING: ReadonlySet<string> = new Set(["start", "promote", "migrate_from"]);

/** Adds a pending entry, if the operation activates the resource. */
export function recordPending(
  previous: Element | undefined,
  pending: Pick<OperationResult, "operation" | "node" | "incarnation" | "startedEpochMs">,
  nodeName: string,
  digest: OperationDigest,
): Element | undefined {
  const { operation } = pending;
  if (!ACTIVATING.has(operation.action)) return previous;

  const { resource, transitionKey } = operation;
  const id = operation.action === "migrate_from" ? operation.operationKey : lastOperationId(resource.id);
  const noResult = { rc: OCF.unknown, status: "cancelled", reason: "", callId: PENDING_CALL_ID } as const;
  const entry = withAttributes(
    entryOf(id, { ...pending, ...noResult, execTimeMs: 0, queueTimeMs: 0 }, nodeName, digest),
    { "op-status": `${STATUS.pending}`, "transition-magic": `${STATUS.pending}:${OCF.unknown};${transitionKey}` },
  );

  const attributes = { id: resource.id, class: resource.class, provider: resource.provider, type: resource.type };
  const others = previous?.children.filter((candidate) => candidate.attributes["id"] !== id) ?? [];
  return element("lrm_resource", attributes, [...others, entry]);
}

/**
 * Removes a cancelled recurring monitor from the history. For the connection to a remote node, also removes a failure
 * of that monitor from which the connection has since recovered. Without the later result, the failure would count
 * again, and get the remote node fenced.
 */
export function forgetOperation(history: Element, operationKey: string): Element {
  const monitor = history.children.find(({ attributes }) => attributes["id"] === operationKey);
  const isPastBreak = ({ attributes }: Element): boolean =>
    history.attributes["type"] === "remote" &&
    attributes["operation_key"] === operationKey &&
    Number(attributes["call-id"]) < Number(monitor?.attributes["call-id"]);

  const kept = history.children.filter((entry) => entry !== monitor && !isPastBreak(entry));
  return element("lrm_resource", history.attributes, kept);
}

export function isRecurring(entry: Element): boolean {
  const interval = entry.attributes["interval"];
  // A failure entry stays until a cleanup, even after its monitor has ended.
  return interval !== undefined && interval !== "0" && !isLastFailure(entry);
}

/**
 * The ids of the entries that a result is written to. A failed one-shot operation has two: the last failure and the
 * last operation.
 */
export function entryIds(result: OperationResult): string[] {
  const { operation } = result;
  const resource = operation.resource.id;
  const { key } = historyName(result);
  if (operation.action === "migrate_to" || operation.action === "migrate_from") return [key];
  if (isFailure(result) && !isFoundUnknown(result)) {
    const failure = lastFailureId(resource);
    return operation.intervalMs === 0 ? [failure, lastOperationId(resource)] : [failure];
  }
  return [operation.intervalMs > 0 ? key : lastOperationId(resource)];
}

/**
 * The operation's name and key in the history. They differ from the action only for a reload, which is recorded as a
 * start if the agent has reported a failure, as a monitor if the agent gave no answer, and otherwise as
 * `recordedReload` says.
 */
function historyName(result: OperationResult, previous?: Element): { readonly task: string; readonly key: string } {
  const { operation } = result;
  let task = operation.action;
  if (isReload(task))
    task = result.status !== "done" ? "monitor" : isFailure(result) ? "start" : recordedReload(previous);
  return { task, key: operationKey(operation.resource.id, task, operation.intervalMs) };
}

function entryOf(
  id: string,
  result: OperationResult,
  nodeName: string,
  digest: OperationDigest,
  previous?: Element,
): Element {
  const { operation } = result;
  const { task, key } = historyName(result, previous);
  const migration = task === "migrate_to" || task === "migrate_from";
  const needsRestart = isRefusedReload(result);
  const rc = needsRestart ? OCF.ok : result.rc;
  const isAsExpected = result.status === "done" && rc === expectedRc(operation) && !isSurvivedReload(result);

  const entry: NewEntry = {
    id,
    operationKey: key,
    operation: task,
    transitionKey: operation.transitionKey,
    reason: isAsExpected ? "" : result.reason,
    node: nodeName,
    callId: result.callId,
    result: rc,
    status: statusNumber(result.status),
    intervalMs: operation.intervalMs,
    epochSeconds: Math.floor(result.startedEpochMs / 1000),
    execTimeMs: result.execTimeMs,
    queueTimeMs: result.queueTimeMs,
  };
  return entryElement(entry, NODE_AUTHOR, {
    ...(migration
      ? given({ migrate_source: operation.meta["migrate_source"], migrate_target: operation.meta["migrate_target"] })
      : {}),
    ...(needsRestart
      ? { "op-digest": RESTART_REQUESTED }
      : { "op-digest": digest(operation), ...noteAttributes(operation, digest) }),
  });
}
