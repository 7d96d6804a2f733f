// Tells whether the cluster has taken a change of files back, because a service has failed with them.

import { lastWritten } from "../../model/cib/moment.ts";
import { changedFiles } from "../../model/files/configured.ts";
import { SystoleError } from "../../os/errors.ts";
import { standingOf } from "../../services/controller/status/file-standing.ts";
import type { CibPair } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { EVENTS_TIMEOUT_MS } from "../diagnostics/events.ts";
import { queryCib } from "../session.ts";

/**
 * Runs the wait for a change of files.
 * @throws SystoleError `file-refused` with the service's message
 */
export async function awaitKept(connection: Connection, change: CibPair, wait: () => Promise<string>): Promise<string> {
  const text = await wait().catch(async (error: unknown) => {
    if (error instanceof SystoleError && error.category === "failed") await requireKept(connection, change);
    throw error;
  });
  await requireKept(connection, change);
  return text;
}

async function requireKept(connection: Connection, { before, after }: CibPair): Promise<void> {
  const { cib } = await queryCib(connection);
  const missing = new Set(changedFiles(cib, after).map(({ path }) => path));
  const lost = changedFiles(before, after).filter(({ path }) => missing.has(path));
  if (lost.length === 0) return;

  const resources = [...new Set(lost.map(({ resource }) => resource))];
  const period = { sinceEpochMs: lastWritten(before).nowEpochSeconds * 1_000, untilEpochMs: Number.MAX_SAFE_INTEGER };
  const query = { ...period, code: "files-taken-back", resources, limit: resources.length };
  const { events } = await connection.call("events", query, { timeoutMs: EVENTS_TIMEOUT_MS });
  const unexplained = `The new files of ${resources.join(", ")} have been replaced meanwhile. See "systole cib history".`;
  const [first = unexplained, ...others] = events.map(({ text }) => text);
  const states = resources.map((id) => `${id} ${standingOf(cib, id).isRunning ? "is running" : "is not running"}.`);
  throw new SystoleError("file-refused", first, { details: [...others, ...states] });
}
