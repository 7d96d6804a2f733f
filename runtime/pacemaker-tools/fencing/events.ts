// The fence history in the forms of Pacemaker's tools.

import { zonedText } from "../../formats/status/results.ts";
import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { sameText } from "../../model/values/text.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";

/**
 * An attribute of <status> that lists the fence records which `stonith_admin --cleanup` has hidden. They cannot be
 * deleted: a new coordinator needs them to finish a reboot, and each node would send its copy again.
 */
const CLEARED = "systole-cleared-fences";
/** Pacemaker's number for an operation that is being executed. */
const EXECUTING = "1";

const keyOf = ({ target, epochMs }: FenceRecord): string => `${target}:${epochMs}`;

function clearedKeys(cib: Element): ReadonlySet<string> {
  return new Set(childNamed(cib, "status")?.attributes[CLEARED]?.split(" "));
}

export const completedEpochMs = ({ epochMs, durationMs = 0 }: FenceRecord): number => epochMs + durationMs;

/** "*" is every node. */
export const hasTarget = (record: FenceRecord, node: string): boolean => node === "*" || sameText(record.target, node);

/** The records that no cleanup has hidden: the pending ones, then the newest first. */
export function fenceEvents(history: readonly FenceRecord[], cib: Element): FenceRecord[] {
  const cleared = clearedKeys(cib);
  const finished = history.filter((record) => record.state !== "pending" && !cleared.has(keyOf(record)));
  finished.sort((a, b) => completedEpochMs(b) - completedEpochMs(a));
  return [...history.filter(({ state }) => state === "pending"), ...finished];
}

/** Hides the finished records of a node. */
export function cleanupEdits(history: readonly FenceRecord[], cib: Element, node: string): CibEdit[] {
  const cleared = clearedKeys(cib);
  const hidden = history.filter(
    (record) => record.state !== "pending" && (hasTarget(record, node) || cleared.has(keyOf(record))),
  );
  const keys = hidden.map(keyOf);
  if (keys.every((key) => cleared.has(key))) return [];
  return [{ edit: "set", path: [{ name: "status" }], attributes: { [CLEARED]: keys.join(" ") } }];
}

/** A record does not name the requesting node, so the origin is the node that called the device. */
function requesterOf({ cause, by }: FenceRecord): { readonly client: string; readonly origin: string } {
  const isManual = cause?.code === "operator" || cause?.code === "confirmed";
  return { client: isManual ? "stonith_admin" : "systole", origin: by ?? "unknown" };
}

const ACTIONS = { off: "turning off", on: "unfencing", reboot: "reboot" } as const;
const STATES = { done: "successful", failed: "failed", pending: "pending" } as const;

/**
 * The detailed text of a record. If the whole history is shown, `all` is the result of `fenceEvents`. Without `all`,
 * the record is labelled as the last of its kind, such as "last-successful".
 */
export function describeEvent(record: FenceRecord, all?: readonly FenceRecord[]): string {
  const { action, target, state, by } = record;
  const { client, origin } = requesterOf(record);
  const isFinished = state !== "pending";
  const timeName = all === undefined ? `last-${STATES[state]}` : "completed";
  const details = [
    ...(isFinished && by !== undefined ? [`delegate=${by}`] : []),
    `client=${client}`,
    `origin=${origin}`,
    ...(isFinished ? [`${timeName}='${zonedText(completedEpochMs(record) / 1000)}'`] : []),
  ];
  return `${ACTIONS[action]} of ${target} ${outcomeText(record)}: ${details.join(", ")}${retryText(record, all)}`;
}

/** The short form, which crm_mon shows without --show-detail. */
export function summarizeEvent(record: FenceRecord, all?: readonly FenceRecord[]): string {
  const { action, target, state, by } = record;
  const { client, origin } = requesterOf(record);
  const delegate = state === "pending" || by === undefined ? "" : ` by ${by}`;
  const time = state === "pending" ? "" : ` at ${zonedText(completedEpochMs(record) / 1000)}`;
  const outcome = `${all === undefined ? "last " : ""}${outcomeText(record)}${time}${retryText(record, all)}`;
  return `${ACTIONS[action]} of ${target}${delegate} for ${client}@${origin} ${outcome}`;
}

function outcomeText({ state, text }: FenceRecord): string {
  return `${STATES[state]}${state === "failed" && text !== undefined ? ` (${text})` : ""}`;
}

function retryText(record: FenceRecord, all: readonly FenceRecord[] | undefined): string {
  const later = all?.slice(0, all.indexOf(record)).find((newer) => supersedes(newer, record));
  return later === undefined ? "" : ` (a later attempt from ${later.by ?? "some node"} succeeded)`;
}

function supersedes(later: FenceRecord, { state, target, action }: FenceRecord): boolean {
  return state === "failed" && later.state === "done" && later.target === target && later.action === action;
}

export function eventElement(record: FenceRecord): Element {
  const { action, target, state, by, text } = record;
  return element("fence_event", {
    action,
    target,
    ...requesterOf(record),
    status: state === "done" ? "success" : state,
    "exit-reason": state === "failed" ? text : undefined,
    "extended-status": state === "pending" ? EXECUTING : undefined,
    delegate: by,
    completed: state === "pending" ? undefined : zonedText(completedEpochMs(record) / 1000),
  });
}
