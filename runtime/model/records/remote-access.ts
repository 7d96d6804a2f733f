// What the configuration records about the admission of remote nodes: who has a key (cluster-secrets.ts), and who is
// invited.
//
// A key is revoked only while its node is down. So a node without a key runs nothing that this cluster has started.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { CRM_CONFIG } from "../cib/sections.ts";
import { remoteKeyRecords } from "./cluster-secrets.ts";
import { REMOTE_INVITATION, safetyRecords } from "./safety-state.ts";

/** False for a <configuration> that belongs to no cluster, such as Pacemaker's, which records no keys. */
export function awaitsKey(configuration: Element, node: string): boolean {
  const isCluster = literalValue(childNamed(configuration, "crm_config"), "cluster_property_set", "systole-voters");
  return isCluster !== undefined && !remoteKeyRecords(element("cib", {}, [configuration])).has(node);
}

/** The one valid invitation of a node. Its secret stays on the member that has issued it. */
export interface RemoteInvitation {
  readonly id: string;
  readonly untilEpochMs: number;
}

function recordOf(cib: Element, node: string) {
  return safetyRecords(cib).find(({ name }) => name === `${REMOTE_INVITATION.name}${node}`);
}

export function invitationOf(cib: Element, node: string): RemoteInvitation | undefined {
  const [, id, until] = /^(\S+) (\d{1,15})$/.exec(recordOf(cib, node)?.pair.attributes["value"] ?? "") ?? [];
  return id === undefined ? undefined : { id, untilEpochMs: Number(until) };
}

/** Writes the record, or (undefined) removes it. */
export function invitationEdits(cib: Element, node: string, invitation: RemoteInvitation | undefined): CibEdit[] {
  const present = recordOf(cib, node)?.path;
  if (invitation === undefined) return present === undefined ? [] : [{ edit: "delete", path: present }];

  const name = `${REMOTE_INVITATION.name}${node}`;
  const set = { name: "cluster_property_set", id: "systole-cluster" };
  const path = present ?? [...CRM_CONFIG, set, { name: "nvpair", id: name }];
  return [{ edit: "set", path, attributes: { name, value: `${invitation.id} ${invitation.untilEpochMs}` } }];
}
