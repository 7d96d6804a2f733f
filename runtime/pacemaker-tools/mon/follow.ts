// The continuous mode of crm_mon: shows the status again after each change, and outlives restarts of the node.

import { setTimeout as sleep } from "node:timers/promises";
import { connectApi } from "../../client/connection.ts";
import { queryReport } from "../../client/session.ts";
import { watch } from "../../client/watch.ts";
import { updateLine } from "../../formats/status/summary.ts";
import { control, terminalSize } from "../../os/terminal.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { ToolContext } from "../context.ts";
import { toToolError } from "../exit-codes.ts";

/** Faster than this, nobody can read the screen. */
const THROTTLE_MS = 250;
const RECONNECT_MS = 1_000;
const CLEAR_SCREEN = control("\u001b[H\u001b[2J");
/** Monitoring scripts match these phrases. */
const WAITING = "Waiting until cluster is available on this node ...\n";
const LOST = "Connection to the cluster-daemons terminated\n";

export interface FollowOptions {
  readonly intervalMs: number;
  /** Replace the screen. Otherwise each status that differs is printed below the last. */
  readonly redraws: boolean;
  readonly isQuiet: boolean;
  readonly format: (report: StatusReport) => string;
}

/** Ends only by a signal, or with an error that a retry cannot fix. */
export async function follow(context: ToolContext, options: FollowOptions): Promise<never> {
  const show = screen(context, options.redraws);
  let notice = WAITING;
  for (;;) {
    try {
      const connection = await connectApi(context.process().socket);
      try {
        const timing = { timeoutMs: Number.POSITIVE_INFINITY, throttleMs: THROTTLE_MS, recheckMs: options.intervalMs };
        for await (const _ of watch(connection, timing)) {
          const report = await queryReport(connection);
          show(options.format(report), updateLine(report.epochMs / 1000));
          notice = `${LOST}${WAITING}`;
        }
      } finally {
        await connection.close();
      }
    } catch (error) {
      if (toToolError(error).exit !== "disconnected") throw error;
      // A stale status must not stay on the screen.
      if (options.redraws || !options.isQuiet) show(notice);
      await sleep(RECONNECT_MS);
    }
  }
}

/**
 * Returns the function that shows a status. Without `redraws`, it skips a text that differs from the last only in
 * `timestamp`.
 */
function screen(context: ToolContext, redraws: boolean): (text: string, timestamp?: string) => void {
  let last: string | undefined;
  return (text, timestamp = "") => {
    if (redraws) {
      // Cut at the bottom, or the summary would scroll out of sight.
      const lines = text.split("\n").slice(0, terminalSize().rows);
      context.print(CLEAR_SCREEN + lines.join("\n"));
      return;
    }
    const content = text.replace(timestamp, "");
    if (content !== last) context.print(last === undefined ? text : `\n${text}`);
    last = content;
  };
}
