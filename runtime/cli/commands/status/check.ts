// `systole status --check`: one line and an exit code, as monitoring systems want them of a plugin.

import type { ApiClient } from "../../../client/connection.ts";
import { readStatus } from "../../../client/read-status.ts";
import { statusOfReport } from "../../../client/status-of-report.ts";
import {
  countRunning,
  type Finding,
  findingsOf,
  LEVELS,
  type Level,
  silentSlots,
} from "../../../model/status/check.ts";
import type { ClusterStatus } from "../../../model/status/schema.ts";
import { CliFailure, reportOf } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { printable } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

/** Monitoring systems give a plugin 10 seconds or more. */
const TIMEOUT_MS = 8_000;
/** More of them nobody reads in one line. */
const MAX_TOLD = 5;

interface Verdict {
  readonly status: ClusterStatus;
  readonly findings: readonly Finding[];
}

async function judge(client: ApiClient): Promise<Verdict> {
  const status = await readStatus(client, TIMEOUT_MS);
  const findings = findingsOf(status);
  if (findings[0]?.level === 2 || silentSlots(status).length === 0) return { status, findings };
  // The whole CIB and the scheduler are costly, and most checks need neither.
  const { dueReplicas } = await import("./due-replicas.ts");
  const report = await client.call("status", {}, { timeoutMs: TIMEOUT_MS });
  const current = statusOfReport(report);
  return { status: current, findings: [...findingsOf(current), ...dueReplicas(report.cib, current)] };
}

/** Prints the line; ends with 0, 1, 2 or 3. */
export async function checkStatus(io: CliIo, options: SessionOptions): Promise<void> {
  let verdict: Verdict;
  try {
    verdict = await withClient(io, options, judge);
  } catch (error) {
    const message = reportOf(error)?.message;
    if (message === undefined) throw error;
    return conclude(io, options, 3, [message]);
  }
  const { status, findings } = verdict;
  const level = findings[0]?.level ?? 0;
  const { running, all } = countRunning(status.resources);
  const online = status.nodes.filter(({ state }) => state === "online").length;
  const good = `${online} of ${status.nodes.length} nodes are online, ${running} of ${all} resources run`;
  const texts = findings.map(({ text }) => text);
  const numbers = `nodes_online=${online};;;0;${status.nodes.length} resources_running=${running};;;0;${all}`;
  conclude(io, options, level, level === 0 ? [good] : texts, numbers);
}

/** What comes after a vertical bar is read as numbers, so the text has none. */
function conclude(io: CliIo, options: SessionOptions, level: Level, texts: readonly string[], numbers = ""): void {
  const word = LEVELS[level];
  const more = texts.length > MAX_TOLD ? [`and ${texts.length - MAX_TOLD} more`] : [];
  const said = [...texts.slice(0, MAX_TOLD), ...more].map((text) => text.replace(/\.$/, "")).join("; ");
  const line = `SYSTOLE ${word} - ${printable(said).replaceAll("|", "/")}`;
  if (options.json) io.out(`${JSON.stringify({ level, state: word, texts })}\n`);
  else io.out(`${numbers === "" ? line : `${line} | ${numbers}`}\n`);
  if (level !== 0) throw new CliFailure("check", level, "");
}
