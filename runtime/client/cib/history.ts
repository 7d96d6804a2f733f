// Reads the history of the configuration.

import { isByAgent } from "../../kernel/cib/authors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { HISTORY_ENTRIES } from "../../kernel/cib/history.ts";
import { isSameConfiguration } from "../../kernel/cib/precondition.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import { withoutAgentNames } from "../../model/records/agent-values.ts";
import { differsOnlyInRecords } from "../../model/records/safety-state.ts";
import { refused } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Binder } from "../binding/binder.ts";
import type { Base } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { ignoring } from "../errors.ts";
import type { VersionedCib } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

export type HistoryEntry = ApiResult<"cib-history">["changes"][number];

/** The last changes, the newest last. */
export async function readHistory(connection: Connection, limit = HISTORY_ENTRIES): Promise<readonly HistoryEntry[]> {
  const params = { limit: Math.min(limit, HISTORY_ENTRIES) };
  return (await connection.call("cib-history", params, { timeoutMs: QUERY_TIMEOUT_MS })).changes;
}

/** The CIB as it was after a change. */
export async function readDocument(connection: Connection, number: number): Promise<Element> {
  return (await connection.call("cib-document", { number }, { timeoutMs: QUERY_TIMEOUT_MS })).element;
}

/** The CIB as it was at an earlier version; undefined where the history does not have it. */
export async function readDocumentOfVersion(connection: Connection, base: Base): Promise<Element | undefined> {
  const { document } = await readSince(connection, base);
  return document && isSameConfiguration(base, versionOf(document)) ? document : undefined;
}

/**
 * The changes after `base`, and the CIB before the first of them. That CIB is older than `base` if the history has
 * merged several changes of agents around `base` into one entry.
 */
async function readSince(connection: Connection, base: Base) {
  // ACLs may withhold the history.
  const history = (await readHistory(connection).catch(ignoring("not-allowed"))) ?? [];
  const later = history.filter(({ version }) => version.epoch > base.epoch);
  // A change that was too large for the history hides the versions before it.
  const found = later[0] && (await readDocument(connection, later[0].number - 1).catch(() => undefined));
  const version = found && versionOf(found);
  return {
    later,
    document: version?.adminEpoch === base.adminEpoch && version.epoch <= base.epoch ? found : undefined,
  };
}

/**
 * The CIB at an earlier version (see `readSince`), if no operator has changed it since: there are only changes of
 * agents, and of the records that the cluster itself keeps in the configuration. Undefined otherwise, and where the
 * history does not reach back to it.
 */
export async function readUndisturbedBase(
  connection: Connection,
  base: Base,
  now: Element,
): Promise<Element | undefined> {
  const { adminEpoch, epoch } = versionOf(now);
  const { later, document } = await readSince(connection, base);
  if (document === undefined || adminEpoch !== base.adminEpoch) return undefined;
  if (isSameConfiguration(base, versionOf(document)) && differsOnlyInRecords(document, now)) return document;

  const changes = later.filter(({ version }) => version.epoch <= epoch);
  if (changes.at(-1)?.version.epoch !== epoch) return undefined;
  for (const { number } of changes.filter((change) => !isByAgent(change))) {
    const before = await readDocument(connection, number - 1);
    const after = await readDocument(connection, number);
    if (differsOnlyInRecords(before, after)) continue;
    // A database's hook writes through sudo, and so appears as an operator. Ignore a change that touches only the names
    // that agents write.
    if (!differsOnlyInRecords(withoutAgentNames(before), withoutAgentNames(after))) return undefined;
  }
  return document;
}

/** Whether no operator has changed the configuration since `base`. */
export async function isUndisturbed(connection: Connection, base: Base, now: VersionedCib): Promise<boolean> {
  return isSameConfiguration(base, now.version) || (await readUndisturbedBase(connection, base, now.cib)) !== undefined;
}

/** A history entry, with the CIB before and after it. */
export async function readChange(
  connection: Connection,
  number: number,
): Promise<{ entry: HistoryEntry; before: Element; after: Element }> {
  const changes = await readHistory(connection);
  const entry = changes.find((each) => each.number === number);
  if (entry === undefined) {
    const first = changes[0];
    const last = changes[changes.length - 1];
    const known = first === undefined ? "There is none yet" : `It has ${first.number} to ${last?.number}`;
    throw refused("not-found", `There is no change ${number} in the history. ${known}: see "systole cib history".`);
  }
  return { entry, before: await readDocument(connection, number - 1), after: await readDocument(connection, number) };
}

export const historyOperations = ({ bind }: Binder) => ({
  history: bind(readHistory),
  readChange: bind(readChange),
});
