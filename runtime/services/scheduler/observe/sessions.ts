// What the coordinator records of the session with a remote or guest node. A status without that record, such as
// Pacemaker's, gets the one that its histories imply. No other part of the scheduler can tell the two apart.

import type { Element } from "../../../kernel/cib/element.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { compareWithoutCallIds, historiesOf } from "../../../model/history/entries.ts";
import { INCARNATION } from "../../../model/status/nodes.ts";
import { parseBoolean } from "../../../model/values/text.ts";
import { isActive as mayRun } from "../../controller/status/history.ts";
import { hasSessionRecord, isUnseen, ownerOf, remoteState } from "../../remote/node-state.ts";
import { type InstanceDraft, isActive, type NodeDraft, type ObservationDraft } from "./drafts.ts";
import { isGivenUp, lastChange } from "./ownership.ts";

/** The node_state elements, except those of remote nodes that have been issued an epoch but have never been seen. */
export function seenStates(cib: Element): Element[] {
  return nodeStates(cib).filter((state) => !isUnseen(state));
}

/**
 * Whether the instance is a connection with a session. Every connection has one, recorded or implied. Under
 * `asRecorded`, only a recorded session counts.
 */
export function hasSession({ definitions: { cib, options } }: ObservationDraft, { primitive }: InstanceDraft): boolean {
  return (
    primitive.connectsTo !== undefined && (!options.asRecorded || hasSessionRecord(remoteState(cib, primitive.id)))
  );
}

/**
 * The member that the node's daemon obeys. Undefined if that member has restarted since, and so has lost its sessions.
 */
export function ownerAmong(
  nodes: readonly NodeDraft[],
  connection: InstanceDraft,
  cib: Element,
): NodeDraft | undefined {
  const name = connection.primitive.id;
  if (!hasSessionRecord(remoteState(cib, name))) return lastConnected(connection);

  const owner = ownerOf(cib, name);
  const member = owner && nodes.find(({ id }) => id === `${owner.member}`);
  const incarnation = member?.state?.attributes[INCARNATION];
  return incarnation === undefined || Number(incarnation) === owner?.incarnation ? member : undefined;
}

/** The owner that the histories imply: the member that has opened the connection last. */
function lastConnected({ facts }: InstanceDraft): NodeDraft | undefined {
  const holders = facts.filter((fact) => isActive(fact) && fact.pending !== "start" && !isGivenUp(fact));
  const latestFirst = holders.sort((a, b) => {
    const [left, right] = [lastChange(a), lastChange(b)];
    return left === undefined || right === undefined ? 0 : compareWithoutCallIds(right, left);
  });
  // A migration that has not arrived leaves the session with its source.
  return (latestFirst[0] ?? facts.find((fact) => lastChange(fact)?.operation === "migrate_to"))?.node;
}

/** The node has been connected, and has been neither fenced nor left empty since. */
export function isExpected(draft: ObservationDraft, { state }: NodeDraft, connection: InstanceDraft): boolean {
  if (state === undefined || hasSessionRecord(state)) return state?.attributes["expected"] === "member";
  if (!hasSession(draft, connection) || parseBoolean(state.attributes["in_ccm"]) === false) return false;

  return connection.facts.some(isActive) || historiesOf(state).some(mayRun);
}
