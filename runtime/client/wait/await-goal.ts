// The loop of all operations that wait: reads the status after each push, reports progress, and ends when verdict.ts
// decides that the wait has succeeded or failed.

import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { sharedWith } from "../../kernel/cib/element.ts";
import { hasCode, SystoleError } from "../../os/errors.ts";
import type { CibPair, WaitOptions } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { watch } from "../watch.ts";
import type { Goal } from "./goal.ts";
import { Snapshot } from "./snapshot.ts";
import { type Result, Verdict } from "./verdict.ts";

/**
 * The default timeout, so that an unattended script ends. The cluster goes on, and the error says that the result is
 * unknown.
 */
export const WAIT_TIMEOUT_MS = 10 * 60_000;
const THROTTLE_MS = 250;

/**
 * Waits until the goal is reached and the cluster has done what follows from the change. Returns a sentence that says
 * so.
 * @throws SystoleError otherwise, with the failed operations in its details
 */
export async function awaitGoal(
  connection: Connection,
  change: CibPair,
  goal: Goal,
  { signal, onProgress, timeoutMs = WAIT_TIMEOUT_MS }: WaitOptions = {},
): Promise<string> {
  const verdict = new Verdict(goal, change, Date.now());
  let dueAtMs: number | undefined;
  let reported = "";
  for await (const _ of watch(connection, { timeoutMs, signal, throttleMs: THROTTLE_MS, dueAtMs: () => dueAtMs })) {
    const result = await observe(connection, verdict, goal);
    if (result.state === "failed") throw result.failure;
    for (const text of verdict.takeNotices()) onProgress?.({ kind: "incident", text });
    if (result.state === "reached") return result.text;
    dueAtMs = result.dueAtMs;
    if (result.text === "" || result.text === reported) continue;
    reported = result.text;
    onProgress?.({ kind: "waiting", text: reported });
  }
  throw verdict.unfinished();
}

async function observe(connection: Connection, verdict: Verdict, goal: Goal): Promise<Result> {
  try {
    const params = goal.kind === "shut-down" ? {} : { pending: true };
    const received = await connection.call("status", params, { timeoutMs: QUERY_TIMEOUT_MS });
    const report = { ...received, cib: sharedWith(verdict.lastCib, received.cib) };
    return verdict.observe(new Snapshot(report.cib, statusOfReport(report)), performance.now(), report.pending);
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    if (goal.kind !== "shut-down" || error.code === "ssh-failed") {
      if (!hasCode(error, "connection-lost", "ssh-failed", "not-allowed")) throw error;
      const advice = error.code === "not-allowed" ? "" : ` Run "systole status" on another node.`;
      const committed = `The change is committed, but its result is unknown.${advice}`;
      throw new SystoleError(error.code, error.message, { details: [committed] });
    }
    // A node that cannot even report its status must still be stoppable.
    return error.code === "connection-lost" ? verdict.disconnected() : { state: "waiting", text: "" };
  }
}
