// The entries of the operation history: their format and their order.
// Source of the format: Pacemaker Explained, "Operation History".

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { memoize, sortInPlace } from "../../kernel/objects.ts";
import { OCF } from "../cib/ocf-codes.ts";
import { leadingInteger } from "../values/score.ts";

/** The last result of one operation on one node. */
export interface Entry {
  readonly operation: string;
  readonly intervalMs: number;
  /** The agent's exit code. */
  readonly result: number;
  /** The exit code that the plan expected. */
  readonly expected: number | undefined;
  /** The execution status: whether the agent ran to its end. */
  readonly status: number;
  /** Counts the calls on one node; negative while the operation is pending. */
  readonly callId: number;
  /** When the result last changed; 0 if it is not recorded. */
  readonly epochSeconds: number;
  /** Its lrm_rsc_op element. */
  readonly element: Element;
}

/**
 * Attributes of the <lrm_resource> of an orphan (a deleted resource that still runs): the timeout and the on-fail that
 * its stop had when it was deleted.
 */
export const ORPHAN_TIMEOUT = "systole-stop-timeout";
export const ORPHAN_ON_FAIL = "systole-stop-on-fail";
/**
 * Attributes that an <lrm_resource> has until its next result. Each names the node at the other end of a live
 * migration.
 */
export const AWAITS_MIGRATION = "systole-awaits-migration";
export const FAILED_MIGRATION = "systole-failed-migration";
/**
 * An attribute of an entry whose monitor could not tell whether the service runs, so that its result is only assumed.
 */
export const ASSUMED = "systole-assumed";
/** An attribute of <node_state>: the resources that may replace an orphan that the node leaves running. */
export const SUCCESSORS = "systole-successors";
/** An attribute of <node_state> while the node runs an orphan: its services, each after those that it depended on. */
export const START_ORDER = "systole-start-order";

/** The execution statuses of an operation (`op-status`), numbered as in Pacemaker. */
export const STATUS = {
  pending: -1,
  done: 0,
  cancelled: 1,
  timedOut: 2,
  notSupported: 3,
  error: 4,
  hardError: 5,
  fatalError: 6,
  notInstalled: 7,
  notConnected: 8,
  invalid: 9,
  noFenceDevice: 10,
  noSecrets: 11,
} as const;

/** The name of an entry's element. */
export const ENTRY = "lrm_rsc_op";
const LAST_OPERATION = "_last_0";
const LAST_FAILURE = "_last_failure_0";

/** The id of the entry for the last one-shot operation. */
export function lastOperationId(resource: string): string {
  return resource + LAST_OPERATION;
}

/** The id of the copy of the last unexpected result, which later results do not replace. */
export function lastFailureId(resource: string): string {
  return resource + LAST_FAILURE;
}

export function isLastOperation({ attributes }: Element): boolean {
  return attributes["id"]?.endsWith(LAST_OPERATION) === true;
}

export function isLastFailure({ attributes }: Element): boolean {
  return attributes["id"]?.endsWith(LAST_FAILURE) === true;
}

/** The `result` of an entry's element, for readers that must not skip an incomplete entry. */
export function recordedResult(entry: Element | undefined): number | undefined {
  return integer(entry?.attributes["rc-code"]);
}

/** Likewise, the `status` of an entry's element. */
export function recordedStatus(entry: Element | undefined): number | undefined {
  return integer(entry?.attributes["op-status"]);
}

/** The lrm_resource elements of a node_state. */
export function historiesOf(nodeState: Element | undefined): readonly Element[] {
  const list = historyList(nodeState);
  return list === undefined ? [] : historiesIn(list);
}

/** The histories that `earlier` did not have at the same position. The other histories are not read. */
export function changedHistories(earlier: Element | undefined, nodeState: Element): readonly Element[] {
  const before = historyList(earlier)?.children ?? [];
  const after = historyList(nodeState)?.children ?? [];
  return before === after ? [] : after.filter((child, at) => child !== before[at] && child.name === "lrm_resource");
}

/** The lrm_resources element of a node_state. */
export function historyList(nodeState: Element | undefined): Element | undefined {
  return childNamed(childNamed(nodeState, "lrm"), "lrm_resources");
}

/** Cached, because several observers read the list after each change. */
const historiesIn = memoize((list: Element) => childrenNamed(list, "lrm_resource"));

/** The readable entries of an lrm_resource, oldest first. */
export function entriesOf(history: Element): Entry[] {
  // `map` allocates no spare capacity, unlike `filter`.
  const read = history.children.map(readEntry);
  const entries = read.every(isEntry) ? read : read.filter(isEntry);
  if (entries.length < 2) return entries;

  // With a pending entry the comparison is not transitive, so the method of sorting must not change.
  return entries.every(({ callId }) => callId >= 0)
    ? sortInPlace(entries, compareEntries)
    : entries.sort(compareEntries);
}

function isEntry(entry: Entry | undefined): entry is Entry {
  return entry !== undefined;
}

export function isProbe({ operation, intervalMs }: Pick<Entry, "operation" | "intervalMs">): boolean {
  return operation === "monitor" && intervalMs === 0;
}

export function isMigration(operation: string): boolean {
  return operation === "migrate_to" || operation === "migrate_from";
}

/** A start that the cluster has broken off. That is no failure, but it leaves the state of the service unknown. */
export function isCancelledStart({
  operation,
  status,
  result,
}: Pick<Entry, "operation" | "status" | "result">): boolean {
  return operation === "start" && status === STATUS.cancelled && result === OCF.unknown;
}

/** Whether an entry says something about the state of the resource. Notifications and other cancellations do not. */
export function isTelling(entry: Entry): boolean {
  const { operation, status } = entry;
  return operation !== "notify" && operation !== "cancel" && (status !== STATUS.cancelled || isCancelledStart(entry));
}

export function isAssumed({ element }: Pick<Entry, "element">): boolean {
  return ASSUMED in element.attributes;
}

export function isFailureCopy({ element }: Entry): boolean {
  return isLastFailure(element);
}

function readEntry(element: Element): Entry | undefined {
  if (element.name !== ENTRY) return undefined;

  const { attributes } = element;
  const operation = attributes["operation"];
  const result = recordedResult(element);
  const status = recordedStatus(element);
  if (operation === undefined || result === undefined || status === undefined) return undefined;
  if (result < 0 || status < STATUS.pending || status > STATUS.noSecrets) return undefined;

  return {
    operation,
    intervalMs: Math.max(0, integer(attributes["interval"]) ?? 0),
    result,
    expected: integer(keyField(element, EXPECTED)),
    status,
    callId: integer(attributes["call-id"]) ?? 0,
    epochSeconds: integer(attributes["last-rc-change"]) ?? 0,
    element,
  };
}

function integer(text: string | undefined): number | undefined {
  return text === undefined ? undefined : leadingInteger(text);
}

/** Positions in a transition key. */
const TRANSITION = 1;
const EXPECTED = 2;
const COORDINATOR = 3;

function keyField(element: Element, position: number): string | undefined {
  // Cheaper than split, which matters at one call for each entry.
  const key = element.attributes["transition-key"] ?? "";
  let start = 0;
  for (let field = 0; field < position; field += 1) {
    start = key.indexOf(":", start) + 1;
    if (start === 0) return undefined;
  }
  const end = key.indexOf(":", start);
  return end < 0 ? key.slice(start) : key.slice(start, end);
}

/**
 * Orders two entries of one node by their call ids. A pending entry has no call id, so it is ordered by transition and
 * time.
 */
function compareEntries(a: Entry, b: Entry): number {
  if (a.callId >= 0 && b.callId >= 0) return a.callId - b.callId || a.epochSeconds - b.epochSeconds;
  return (
    compareWithoutCallIds(a, b) ||
    Number(a.status === STATUS.pending) - Number(b.status === STATUS.pending) ||
    a.callId - b.callId
  );
}

/**
 * Orders two entries, also of different nodes. The transition numbers of one coordinator decide, because they are more
 * reliable than the clocks. 0 if nothing tells the order.
 */
export function compareWithoutCallIds(a: Entry, b: Entry): number {
  const isSameRun = keyField(a.element, COORDINATOR) === keyField(b.element, COORDINATOR);
  const byTransition = isSameRun ? transitionOf(a) - transitionOf(b) : 0;
  return byTransition || (a.epochSeconds > 0 && b.epochSeconds > 0 ? a.epochSeconds - b.epochSeconds : 0);
}

/** A simulation numbers its transition -1, and it follows all real ones. */
function transitionOf({ element }: Entry): number {
  const transition = Number(keyField(element, TRANSITION));
  return transition < 0 ? Number.MAX_SAFE_INTEGER : transition;
}
