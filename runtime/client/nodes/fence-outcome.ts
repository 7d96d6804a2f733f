// Reads the outcome of a fence request from the fence history. A coordinator that is fenced cannot answer the request,
// and its successor completes it.

import { sameText } from "../../model/values/text.ts";
import { nowMs } from "../../os/clock.ts";
import { refused } from "../../os/errors.ts";
import { poll } from "../../os/poll.ts";
import { type FenceAction, type FenceRecord, outcomeText } from "../../services/fencer/types.ts";
import type { Connection } from "../connection.ts";
import { queryReport } from "../session.ts";

const POLL_INTERVAL_MS = 250;
/** How long to wait for the fence to begin. A new coordinator begins it with its first plan, or not at all. */
const BEGIN_TIMEOUT_MS = 30_000;
/** How long to wait for the fence to end: longer than a cloud takes to stop an instance. */
const END_TIMEOUT_MS = 900_000;

interface Request {
  readonly node: string;
  readonly action: FenceAction;
}

/** Reads the fences of a node that were not complete when the reader was made. */
export type NewFences = () => Promise<FenceRecord[]>;

export const hasEnded = ({ state }: FenceRecord): boolean => state !== "pending";

/** Whether a recorded fence satisfies the request. A reboot is satisfied once the node is off. */
export function fulfils(record: FenceRecord, { node, action }: Request): boolean {
  const isSameKind = record.action === action || (action === "reboot" && record.action === "off");
  return record.state === "done" && sameText(record.target, node) && isSameKind;
}

export async function watchFences(connection: Connection, node: string): Promise<NewFences> {
  const read = async () =>
    (await queryReport(connection)).fencingHistory.filter(({ target }) => sameText(target, node));
  const known = new Set((await read()).filter(hasEnded).map(({ epochMs }) => epochMs));
  return async () => (await read()).filter(({ epochMs }) => !known.has(epochMs));
}

/** Resolves with a summary, or with undefined if the outcome stays unknown. @throws SystoleError `fence-failed` */
export async function awaitOutcome(newFences: NewFences, request: Request, signal?: AbortSignal) {
  const beginByMs = nowMs() + BEGIN_TIMEOUT_MS;
  const settled = async () => {
    const records = await newFences();
    const isOver = records.length === 0 ? nowMs() > beginByMs : records.some(hasEnded);
    return isOver && records;
  };
  const records = (await poll(settled, { intervalMs: POLL_INTERVAL_MS, timeoutMs: END_TIMEOUT_MS, signal })) ?? [];

  const done = records.find((record) => fulfils(record, request));
  if (done !== undefined) return outcomeText(done, true);

  const failed = records.findLast(({ state }) => state === "failed");
  if (failed !== undefined) throw refused({ relayed: "fence-failed" }, outcomeText(failed, false));
  return undefined;
}
