// Reads the history of the configuration.

import type { Element } from "../../kernel/cib/element.ts";
import { HISTORY_CHANGES } from "../../kernel/cib/history.ts";
import { differsOnlyInRecords } from "../../model/records/safety-state.ts";
import { refused } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Base } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

export type HistoryEntry = ApiResult<"cib-history">["changes"][number];

/** The last changes, the newest last. */
export async function readHistory(connection: Connection, limit = HISTORY_CHANGES): Promise<readonly HistoryEntry[]> {
  const params = { limit: Math.min(limit, HISTORY_CHANGES) };
  return (await connection.call("cib-history", params, { timeoutMs: QUERY_TIMEOUT_MS })).changes;
}

/** The CIB as it was after a change. */
export async function readDocument(connection: Connection, number: number): Promise<Element> {
  return (await connection.call("cib-document", { number }, { timeoutMs: QUERY_TIMEOUT_MS })).element;
}

/** The CIB as it was at an earlier version; undefined where the history does not reach back to it. */
export async function readDocumentOfVersion(connection: Connection, base: Base): Promise<Element | undefined> {
  const changes = await readHistory(connection);
  const next = changes.find(
    ({ version }) => version.adminEpoch === base.adminEpoch && version.epoch === base.epoch + 1,
  );
  // A change that was too large for the history hides the versions before it.
  return next && (await readDocument(connection, next.number - 1).catch(() => undefined));
}

/** Whether nothing but the cluster's own records has changed since that version. False where the history does not reach back to it. */
export async function onlyRecordsChangedSince(connection: Connection, base: Base, now: Element): Promise<boolean> {
  const then = await readDocumentOfVersion(connection, base);
  return then !== undefined && differsOnlyInRecords(then, now);
}

/** A history entry, with the CIB before and after it. */
export async function readChange(
  connection: Connection,
  number: number,
): Promise<{ entry: HistoryEntry; before: Element; after: Element }> {
  const changes = await readHistory(connection);
  const entry = changes.find((each) => each.number === number);
  if (entry === undefined) {
    const [first, last] = [changes[0], changes[changes.length - 1]];
    const known = first === undefined ? "There is none yet" : `It has ${first.number} to ${last?.number}`;
    throw refused("not-found", `There is no change ${number} in the history. ${known}: see "systole cib history".`);
  }
  return { entry, before: await readDocument(connection, number - 1), after: await readDocument(connection, number) };
}
