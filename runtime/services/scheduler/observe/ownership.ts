// Decides where the connection to a remote or guest node is active: on its owner, the one member that the node's daemon
// obeys.
//
// After an interrupted migration or the return of a former owner, the histories alone show a failure or a second copy.
// Going by them would fence the node, or restart its services.

import { type Entry, entriesOf, STATUS } from "../../../model/history/entries.ts";
import {
  ensureFact,
  type FactDraft,
  type InstanceDraft,
  isActive,
  type NodeDraft,
  type ObservationDraft,
} from "./drafts.ts";

const MIGRATING: ReadonlySet<string | undefined> = new Set(["migrate_to", "migrate_from"]);
const OPENING: ReadonlySet<string | undefined> = new Set(["start", "migrate_from"]);

/**
 * Corrects a connection's facts, given the `member` that owns its session. It replaces migrations.ts for connections.
 * What another member has left of the connection only needs a stop.
 */
export function observeOwnership(
  draft: ObservationDraft,
  connection: InstanceDraft,
  member: NodeDraft | undefined,
): void {
  const isTrusted = member?.presence === "online" && !draft.distrusted.has(member);
  if (isTrusted) observeArrival(connection, member);

  const owner = connection.facts.find((fact) => isTrusted && fact.node === member && isActive(fact));
  for (const fact of connection.facts) {
    fact.failures = fact.failures.filter(({ operation }) => !MIGRATING.has(operation));
    if (MIGRATING.has(fact.failed?.failure.operation)) fact.failed = undefined;
    if (fact === owner || !isActive(fact) || OPENING.has(fact.pending)) continue;
    if (owner === undefined && !isGivenUp(fact)) continue;

    Object.assign(fact, { role: "Stopped", failed: undefined, changed: undefined });
    if (fact.node.presence === "online")
      connection.migrations.push({ kind: "source-not-stopped", source: fact.node, target: owner?.node ?? fact.node });
  }
}

/** The target of a migration is the owner before its result is recorded. */
function observeArrival(connection: InstanceDraft, member: NodeDraft): void {
  const source = connection.facts.find((fact) => {
    const last = lastChange(fact);
    return last?.operation === "migrate_to" && last.element.attributes["migrate_target"] === member.name;
  });
  if (source !== undefined) ensureFact(connection, member, source.historyId).role = "Started";
}

/** Whether the connection has migrated away from this member, or has failed to arrive there. */
export function isGivenUp(fact: FactDraft): boolean {
  const last = lastChange(fact);
  return last?.operation === "migrate_to" || (last?.operation === "migrate_from" && last.result !== 0);
}

export function lastChange({ history }: FactDraft): Entry | undefined {
  const entries = history === undefined ? [] : entriesOf(history);
  return entries.findLast((entry) => entry.status !== STATUS.pending && entry.intervalMs === 0);
}
