// Updates the <node_state> of a remote or guest node as the coordinator would, when a simulation starts or stops the
// node's connection, or fences the node. A session is one member's ownership of that connection.

import { type Element, withAttributes } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { LOST } from "../../model/cib/remote-nodes.ts";
import { INCARNATION, LEFT_RUNNING } from "../../model/status/nodes.ts";
import {
  formatOwner,
  hasSessionRecord,
  issuedEpoch,
  OWNER,
  ownerOf,
  remoteState,
} from "../../services/remote/node-state.ts";
import { editNodeState, findNodeState } from "./status-edit.ts";

export function withSessionOpened(cib: Element, remote: string, member: string): Element {
  const { id, [INCARNATION]: incarnation = "0" } = findNodeState(cib, member)?.attributes ?? {};
  const owner = formatOwner({ member: Number(id), incarnation: Number(incarnation), epoch: issuedEpoch(cib, remote) });
  const connected = { in_ccm: "true", expected: "member", node_fenced: "0" };
  return editRecord(cib, remote, { ...connected, [OWNER]: owner, [LOST]: undefined, [LEFT_RUNNING]: undefined });
}

/** Only the owner's stop ends a session. `isBusy`: resources are still active on the node. */
export function withSessionClosed(cib: Element, remote: string, member: string, isBusy: boolean): Element {
  if (ownerOf(cib, remote)?.member !== Number(findNodeState(cib, member)?.attributes["id"])) return cib;
  return editRecord(cib, remote, { in_ccm: "false", expected: isBusy ? "member" : "down", [OWNER]: undefined });
}

export function withSessionFenced(cib: Element, remote: string, epochSeconds: number): Element {
  const down = { in_ccm: "false", expected: "down", node_fenced: `${epochSeconds}` };
  return editRecord(cib, remote, { ...down, [OWNER]: undefined, [LEFT_RUNNING]: undefined });
}

/**
 * Edits the attributes of the session. A state that has none, such as Pacemaker's, gets only `node_fenced`: the
 * scheduler derives the rest from the histories.
 */
function editRecord(cib: Element, remote: string, changes: Readonly<Record<string, string | undefined>>): Element {
  const state = remoteState(cib, remote);
  if (state === undefined) return cib;

  const recorded = hasSessionRecord(state) ? changes : given({ node_fenced: changes["node_fenced"] });
  return editNodeState(cib, remote, () => withAttributes(state, recorded));
}
