// `systole status --check`: one line and an exit code, in the format of Nagios plugins.

import type { Problem } from "../../../advice/problem.ts";
import { countOnline, countRunning, LEVELS, type Level } from "../../../advice/status/check.ts";
import { checkStatus, type StatusCheck } from "../../../client/diagnostics/check.ts";
import { asLines } from "../../../model/one-line.ts";
import { CommandExit, reportOf } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";

const MAX_FINDINGS_SHOWN = 5;

/** The result of the check, as --json prints it. */
export interface Rating {
  readonly level: Level;
  readonly state: string;
  readonly texts: readonly string[];
  readonly problems: readonly Problem[];
}

export async function printCheck(io: CliIo, options: SessionOptions): Promise<void> {
  let check: StatusCheck;
  try {
    check = await withClient(io, options, checkStatus);
  } catch (error) {
    const message = reportOf(error)?.message;
    if (message === undefined) throw error;
    return printResult(io, options, unknownRating(message));
  }

  const { running, all } = countRunning(check.status.resources);
  const { members, remotes } = countOnline(check.status.nodes);
  const performanceData = [
    `nodes_online=${members.online};;;0;${members.all}`,
    `resources_running=${running};;;0;${all}`,
    ...(remotes.all === 0 ? [] : [`remote_nodes_online=${remotes.online};;;0;${remotes.all}`]),
  ].join(" ");
  printResult(io, options, ratingOf(check), performanceData);
}

export function ratingOf({ status, findings, problems }: StatusCheck): Rating {
  const level = findings[0]?.level ?? 0;
  const { running, all } = countRunning(status.resources);
  const { members, remotes } = countOnline(status.nodes);
  const andRemotes = remotes.all === 0 ? "" : ` and ${remotes.online} of ${remotes.all} remote nodes`;
  const good = `${members.online} of ${members.all} nodes${andRemotes} are online, ${running} of ${all} resources run`;
  return { level, state: LEVELS[level], texts: level === 0 ? [good] : findings.map(({ text }) => text), problems };
}

export function unknownRating(message: string): Rating {
  return { level: 3, state: LEVELS[3], texts: [message], problems: [] };
}

export function summaryOf(texts: readonly string[]): string {
  const more = texts.length > MAX_FINDINGS_SHOWN ? [`and ${texts.length - MAX_FINDINGS_SHOWN} more`] : [];
  return [...texts.slice(0, MAX_FINDINGS_SHOWN), ...more].map((text) => text.replace(/\.$/, "")).join("; ");
}

/**
 * Prints the line, and exits with the level. A vertical bar starts the performance data, so it is replaced in the text.
 */
function printResult(io: CliIo, options: SessionOptions, rating: Rating, performanceData = ""): void {
  const line = `SYSTOLE ${rating.state} - ${summaryOf(rating.texts).replaceAll("|", "/")}`;
  if (options.json) io.out(`${JSON.stringify(rating)}\n`);
  else io.out(asLines([performanceData === "" ? line : `${line} | ${performanceData}`]));
  if (rating.level !== 0) throw new CommandExit(rating.level);
}
