// Changes the member list and the cluster key while services keep running.

import { given } from "../kernel/objects.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import type { Binder } from "./binding/binder.ts";
import { acceptLoss } from "./cib/document.ts";
import type { Connection } from "./connection.ts";
import { hasLinks, isAsStated, requireSame } from "./existing/compare.ts";
import { queryReport, type Session } from "./session.ts";

/** Long, because every node rewrites its configuration file, and may be busy. */
const CHANGE_TIMEOUT_MS = 60_000;

export async function listMembers(connection: Connection): Promise<ApiResult<"member-list">["nodes"]> {
  return (await connection.call("member-list", {})).nodes;
}

/** `absent` lists the offline members, which update their files when they return. */
export function addMember(session: Session, node: ApiParams<"member-add">["node"]): Promise<ApiResult<"member-add">> {
  return session.call("member-add", { who: session.who, node }, { timeoutMs: CHANGE_TIMEOUT_MS });
}

/**
 * For `ifMissing`: describes the member if it exists as requested. Undefined if it is missing.
 * @throws SystoleError `exists`
 */
export async function existingMember(connection: Connection, node: ApiParams<"member-add">["node"]) {
  const member = (await listMembers(connection)).find(({ name }) => name === node.name);
  if (member === undefined) return undefined;

  const matches = { addresses: hasLinks(node.links, member.links), votes: isAsStated(node.votes, member.votes) };
  return { id: member.id, summary: requireSame(`Node ${node.name}`, matches, '"systole member list" shows it.') };
}

/** The node must be stopped. */
export function removeMember(session: Session, node: string): Promise<ApiResult<"member-remove">> {
  return session.call("member-remove", { who: session.who, node }, { timeoutMs: CHANGE_TIMEOUT_MS });
}

/** The addresses of the nodes in `pending` change later, when those in `awaited` are back. */
export function changeAddresses(
  session: Session,
  nodes: ApiParams<"member-address">["nodes"],
): Promise<ApiResult<"member-address">> {
  return session.call("member-address", { who: session.who, nodes }, { timeoutMs: 2 * CHANGE_TIMEOUT_MS });
}

/** Creates a token with which a new machine takes the place of a node that is down. The old machine cannot return. */
export async function replaceMember(
  session: Session,
  node: string,
  { forMs, acceptsLoss }: { readonly forMs: number; readonly acceptsLoss: boolean },
): Promise<ApiResult<"member-replace">> {
  // If the cluster cannot commit changes without the node, `acceptsLoss` lets it go on first.
  const isAbsent = async () => (await listMembers(session)).some(({ name, here }) => name === node && !here);
  if (acceptsLoss && (await queryReport(session)).standing?.primary === false && (await isAbsent()))
    await acceptLoss(session);

  return session.call("member-replace", { who: session.who, node, forMs }, { timeoutMs: CHANGE_TIMEOUT_MS });
}

/** Creates a token with which new machines can join. */
export function invite(session: Session, validForMs: number): Promise<ApiResult<"invite">> {
  return session.call("invite", { who: session.who, forMs: validForMs });
}

/** With `fingerprint`, each node uses the key in its KEYFILE.next instead of receiving a generated one. */
export function rotateKey(session: Session, fingerprint?: string): Promise<ApiResult<"key-change">> {
  const request = { who: session.who, ...given({ fingerprint }) };
  return session.call("key-change", request, { timeoutMs: 3 * CHANGE_TIMEOUT_MS });
}

export const memberOperations = ({ bind }: Binder) => ({
  list: bind(listMembers),
  add: bind(addMember),
  remove: bind(removeMember),
  invite: bind(invite),
  rotateKey: bind(rotateKey),
});
