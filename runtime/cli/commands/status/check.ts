// `systole status --check`: one line and an exit code, in the format of Nagios plugins.

import type { Problem } from "../../../advice/problem.ts";
import { countOnline, countRunning, LEVELS, type Level } from "../../../advice/status/check.ts";
import { checkStatus, type StatusCheck } from "../../../client/diagnostics/check.ts";
import { asLines } from "../../../model/one-line.ts";
import { CommandExit, reportOf } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";

const MAX_FINDINGS_SHOWN = 5;

export async function printCheck(io: CliIo, options: SessionOptions): Promise<void> {
  let check: StatusCheck;
  try {
    check = await withClient(io, options, checkStatus);
  } catch (error) {
    const message = reportOf(error)?.message;
    if (message === undefined) throw error;
    // Level 3 is UNKNOWN.
    return printResult(io, options, 3, [message]);
  }

  const { status, findings } = check;
  const level = findings[0]?.level ?? 0;
  const { running, all } = countRunning(status.resources);
  const { members, remotes } = countOnline(status.nodes);
  const andRemotes = remotes.all === 0 ? "" : ` and ${remotes.online} of ${remotes.all} remote nodes`;
  const good = `${members.online} of ${members.all} nodes${andRemotes} are online, ${running} of ${all} resources run`;

  const texts = findings.map(({ text }) => text);
  const performanceData = [
    `nodes_online=${members.online};;;0;${members.all}`,
    `resources_running=${running};;;0;${all}`,
    ...(remotes.all === 0 ? [] : [`remote_nodes_online=${remotes.online};;;0;${remotes.all}`]),
  ].join(" ");
  printResult(io, options, level, level === 0 ? [good] : texts, performanceData, check.problems);
}

/**
 * Prints the line, and exits with the level. A vertical bar starts the performance data, so it is replaced in the text.
 */
function printResult(
  io: CliIo,
  options: SessionOptions,
  level: Level,
  texts: readonly string[],
  performanceData = "",
  problems: readonly Problem[] = [],
): void {
  const state = LEVELS[level];
  const more = texts.length > MAX_FINDINGS_SHOWN ? [`and ${texts.length - MAX_FINDINGS_SHOWN} more`] : [];
  const summary = [...texts.slice(0, MAX_FINDINGS_SHOWN), ...more].map((text) => text.replace(/\.$/, "")).join("; ");
  const line = `SYSTOLE ${state} - ${summary.replaceAll("|", "/")}`;
  if (options.json) io.out(`${JSON.stringify({ level, state, texts, problems })}\n`);
  else io.out(asLines([performanceData === "" ? line : `${line} | ${performanceData}`]));
  if (level !== 0) throw new CommandExit(level);
}
