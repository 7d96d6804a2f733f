// The one loop of all commands that wait: polls the status, prints progress, and ends with the verdict.

import { setTimeout as sleep } from "node:timers/promises";
import type { ApiClient } from "../../client/connection.ts";
import { statusOfReport } from "../../client/status-of-report.ts";
import { SystoleError } from "../../os/errors.ts";
import type { CliIo } from "../io.ts";
import type { Change, SessionOptions } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import type { Goal } from "./goal.ts";
import { Snapshot } from "./snapshot.ts";
import { type Result, Verdict } from "./verdict.ts";

/** Ends the command for a script that nobody watches. The cluster goes on, and the exit code says that the result is unknown. */
const WAIT_TIMEOUT_MS = 10 * 60_000;
const POLL_MS = 250;

/**
 * Waits until the goal is reached and the cluster has done what follows from the change. Returns the sentence that says so.
 * @throws CliFailure otherwise, with the operations that have failed
 */
export async function awaitGoal(
  io: CliIo,
  options: SessionOptions,
  client: ApiClient,
  change: Change,
  goal: Goal,
): Promise<string> {
  const untilMs = performance.now() + WAIT_TIMEOUT_MS;
  const verdict = new Verdict(goal, change, Date.now());
  let printed = "";
  for (;;) {
    const polledMs = performance.now();
    const result = await poll(client, verdict, goal);
    if (result.state === "failed") throw result.failure;
    const isNew = result.state === "waiting" && result.text !== "" && result.text !== printed;
    if (isNew) printed = result.text;
    const lines = [...verdict.takeNotices(), ...(isNew ? [printed] : [])];
    if (!options.json && lines.length > 0) io.err(`${lines.join("\n")}\n`);
    if (result.state === "reached") return result.text;
    if (io.interrupted().aborted || performance.now() > untilMs) throw verdict.unfinished();
    // The status of a large CIB costs the node time that it needs for the work.
    await sleep(Math.max(POLL_MS, performance.now() - polledMs));
  }
}

async function poll(client: ApiClient, verdict: Verdict, goal: Goal): Promise<Result> {
  try {
    const report = await client.call("status", {}, { timeoutMs: QUERY_TIMEOUT_MS });
    return verdict.observe(new Snapshot(report.cib, statusOfReport(report)), performance.now());
  } catch (error) {
    if (goal.kind !== "shut-down" || !(error instanceof SystoleError)) throw error;
    // A node that cannot even report its status must still be stoppable.
    return error.code === "connection-lost" ? verdict.disconnected() : { state: "waiting", text: "" };
  }
}
