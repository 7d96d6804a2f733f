// Requests a fence, and reports success only when the fence history shows it.
//
// The response alone does not prove a fence. A request joins a fence that is under way, even with another action. It
// ends without a fence if the target has rebooted meanwhile. And the next coordinator continues it if the target is
// the coordinator.

import { type FenceOptions, fence } from "../../client/fencing.ts";
import { fulfils, hasEnded, type NewFences, watchFences } from "../../client/nodes/fence-outcome.ts";
import type { Session } from "../../client/session.ts";
import { nowMs } from "../../os/clock.ts";
import { withDeadline } from "../../os/deadline.ts";
import { SystoleError } from "../../os/errors.ts";
import { poll } from "../../os/poll.ts";
import type { FenceAction } from "../../services/fencer/types.ts";
import { ToolError } from "../exit-codes.ts";

const POLL_INTERVAL_MS = 250;

export interface FenceRequest {
  readonly node: string;
  readonly action: FenceAction;
  readonly timeoutMs: number;
}

/** @throws ToolError or SystoleError unless the fence was observed */
export async function requestFence(
  session: Session,
  request: FenceRequest,
  options: Pick<FenceOptions, "onDanger"> = {},
): Promise<void> {
  const { action, timeoutMs } = request;
  const deadlineMs = nowMs() + timeoutMs;

  let { node } = request;
  let newFences: NewFences = async () => [];
  // Called before the request is sent, with the node's name as the cluster spells it.
  const confirmNode = async (exactName: string): Promise<boolean> => {
    node = exactName;
    newFences = await watchFences(session, node);
    return true;
  };

  const response = await withDeadline(timeoutMs, (signal) =>
    fence(session, node, { ...options, action, signal, confirmNode }).catch((error: unknown) => {
      // Without a response, the fence may still happen. The history decides below.
      if (signal.aborted || (error instanceof SystoleError && error.originalCode === "coordinator-changed")) return;
      throw error;
    }),
  );

  const records = await poll(
    async () => {
      const found = (await newFences()).filter(hasEnded);
      return (response !== undefined || found.length > 0) && found;
    },
    { intervalMs: POLL_INTERVAL_MS, timeoutMs: deadlineMs - nowMs() },
  );
  if (records === undefined) {
    const text = `No outcome after ${timeoutMs / 1000} s. The request may still be carried out: see "stonith_admin --history ${node} --verbose".`;
    throw new ToolError("timeout", text);
  }

  if (records.some((record) => fulfils(record, { node, action }))) return;
  const failure = records.findLast(({ state }) => state === "failed")?.text;
  throw new ToolError("error", failure ?? response ?? `Another fencing action on ${node} has superseded it.`);
}
