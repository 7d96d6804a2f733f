// What the configuration records about the admission of remote nodes: who has a key (cluster-secrets.ts), and who is
// invited.
//
// A key is revoked only while its node is down. So a node without a key runs nothing that this cluster has started.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { OCF } from "../cib/ocf-codes.ts";
import { entriesOf, historiesOf } from "../history/entries.ts";
import { remoteKeyRecords } from "./cluster-secrets.ts";
import { clusterRecordEdit, REMOTE_INVITATION, recordNamed } from "./safety-state.ts";

/**
 * True if a remote node has no key yet. Always false for a <configuration> that belongs to no cluster, such as
 * Pacemaker's, which records no keys.
 */
export function awaitsKey(configuration: Element, node: string): boolean {
  const isCluster = literalValue(childNamed(configuration, "crm_config"), "cluster_property_set", "systole-voters");
  return isCluster !== undefined && !remoteKeyRecords(element("cib", {}, [configuration])).has(node);
}

/** True if the node has had a key, and its <node_state> shows neither that it is off nor that it runs nothing. */
export function mayRunServices(configuration: Element, node: string, state: Element | undefined): boolean {
  // node_fenced is absent until the node is connected, fenced or known to run nothing (`isSeen`, cib/remote-nodes.ts).
  const { node_fenced: fenced, expected } = state?.attributes ?? {};
  return !awaitsKey(configuration, node) && (fenced === undefined || expected === "member");
}

/** The result of a connection's start if the member lacks the value of the node's key, or the daemon has another. */
export const KEY_FAILURE = OCF.insufficientPrivileges;

/**
 * Whether these failures of a connection are due to its key. Only failed starts can be: a connection that broke later
 * had the right key.
 */
export function lacksKey(failures: readonly { readonly operation: string; readonly result: number }[]): boolean {
  return (
    failures.every(({ operation }) => operation === "start") && failures.some(({ result }) => result === KEY_FAILURE)
  );
}

/** Whether the member with this <node_state> has failed to connect to the node for lack of its key. */
export function hasKeyFailure(member: Element | undefined, node: string): boolean {
  const history = historiesOf(member).find(({ attributes }) => attributes["id"] === node);
  return history !== undefined && entriesOf(history).some((entry) => lacksKey([entry]));
}

/** The one valid invitation of a node. Its secret stays on the member that has issued it. */
export interface RemoteInvitation {
  readonly id: string;
  readonly untilEpochMs: number;
}

export function invitationOf(cib: Element, node: string): RemoteInvitation | undefined {
  const record = recordNamed(cib, `${REMOTE_INVITATION.name}${node}`);
  const [, id, until] = /^(\S+) (\d{1,15})$/.exec(record?.pair.attributes["value"] ?? "") ?? [];
  return id === undefined ? undefined : { id, untilEpochMs: Number(until) };
}

/** Writes the record, or (undefined) removes it. */
export function invitationEdits(cib: Element, node: string, invitation: RemoteInvitation | undefined): CibEdit[] {
  const name = `${REMOTE_INVITATION.name}${node}`;
  if (invitation === undefined && recordNamed(cib, name) === undefined) return [];
  return [clusterRecordEdit(cib, name, invitation && `${invitation.id} ${invitation.untilEpochMs}`)];
}
