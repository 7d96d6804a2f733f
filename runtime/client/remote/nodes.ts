// Adds, invites, lists and removes remote nodes, and revokes their keys.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { REMOTE_AGENT } from "../../model/agent-names.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { isMemberEntry, keptAddress, memberEntries, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { configuredNodes } from "../../model/cib/sections.ts";
import { ownParameter } from "../../model/edits/options.ts";
import { type EditResult, plan } from "../../model/edits/plan.ts";
import { deleteEdits } from "../../model/edits/remove.ts";
import { didYouMean } from "../../model/nearest.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import { invitationOf } from "../../model/records/remote-access.ts";
import type { NodeState } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { epochMs } from "../../os/clock.ts";
import { errorText, orThrow, refused, SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { usableLevels } from "../../services/fence-coverage.ts";
import { remoteState } from "../../services/remote/node-state.ts";
import type { Binder } from "../binding/binder.ts";
import { Change } from "../change/change.ts";
import { formatHeld, heldOnRemoteNodes } from "../change/remote-nodes.ts";
import type { Applied, ApplyOptions } from "../change/types.ts";
import { checkedName } from "../cluster/setup.ts";
import type { Connection } from "../connection.ts";
import { isAsStated, requireSame } from "../existing/compare.ts";
import { stopResources } from "../resources/control.ts";
import { createResource } from "../resources/create.ts";
import { queryCib, type Session } from "../session.ts";

const DEFAULT_VALIDITY_MS = 60 * 60_000;
/** Long, because every member syncs a file to disk, and may be busy. */
const KEY_TIMEOUT_MS = 60_000;
/** The monitor of a new connection. Its timeout is how long it takes to detect the loss of the node. */
const MONITOR = { interval: "10s", timeout: "5s" };
/**
 * Connections are sticky, or the loss of one would make the scheduler rebalance the others in the middle of a failover.
 */
const META = { "resource-stickiness": "1" };

export interface InviteOptions {
  /** How long the token is valid. Default: an hour. */
  readonly validForMs?: number;
}

export interface AddRemoteOptions extends InviteOptions {
  /** The machine's address or host name. Default: the node's name. */
  readonly server?: string;
  readonly port?: number;
  /** Such as "30s". */
  readonly reconnectInterval?: string;
}

export interface RemoteInvitation extends ApiResult<"remote-invite"> {
  readonly warnings: readonly string[];
}

export interface ListedRemoteNode {
  readonly name: string;
  /** `unconfigured`: only its key is left. */
  readonly kind: "remote" | "guest" | "bundle" | "unconfigured";
  readonly server?: string;
  readonly port?: number;
  /** The former address, while the daemon has not answered at the configured one. */
  readonly addressInUse?: { readonly server: string; readonly port: number };
  readonly state: NodeState;
  /** Absent if it has no key. */
  readonly keyChangedEpochMs?: number;
  /** Present while it has a valid token. */
  readonly invitedUntilEpochMs?: number;
  /** Why it cannot be fenced. */
  readonly fenceGap?: string;
}

export async function listRemoteNodes(connection: Connection): Promise<ListedRemoteNode[]> {
  const { cib } = await queryCib(connection);
  const nodes = remoteNodes(cib);
  const keys = remoteKeyRecords(cib);
  const states = new Map(clusterStatus(cib).nodes.map(({ name, state }) => [name, state]));

  return [...new Set([...nodes.keys(), ...keys.keys()])].map((name) => {
    const { kind = "unconfigured", server, port } = nodes.get(name) ?? {};
    const until = invitationOf(cib, name)?.untilEpochMs ?? 0;
    const details = {
      server,
      port,
      addressInUse: keptAddress(cib, name),
      keyChangedEpochMs: keys.get(name)?.changedEpochMs,
      invitedUntilEpochMs: until > epochMs() ? until : undefined,
      fenceGap: fenceGap(cib, name),
    };
    return { name, kind, state: states.get(name) ?? "offline", ...given(details) };
  });
}

/** Why a remote node cannot be fenced, if so. A guest node needs no device: it is fenced by stopping its machine. */
function fenceGap(cib: Element, name: string): string | undefined {
  const moment = momentNow();
  if (remoteNodes(cib).get(name)?.kind !== "remote" || !propertiesOf(cib, moment).fencingEnabled) return undefined;

  const members = memberEntries(cib).flatMap(({ attributes }) => attributes["uname"] ?? []);
  return usableLevels(cib, moment, name, members).gap?.text;
}

/**
 * For `ifMissing`: describes the remote node if it exists as requested. Undefined if it is missing.
 * @throws SystoleError `exists`
 */
export async function existingRemoteNode(connection: Connection, node: string, options: AddRemoteOptions) {
  const { cib } = await queryCib(connection);
  const present = remoteNodes(cib).get(node);
  if (present === undefined) return undefined;

  const matches = {
    kind: present.kind === "remote",
    address: isAsStated(options.server, present.server) && isAsStated(options.port, present.port),
    "reconnect interval": isAsStated(options.reconnectInterval, ownParameter(cib, node, "reconnect_interval")),
  };
  const summary = requireSame(`Node ${node}`, matches, `"systole resource show ${node}" shows its configuration.`);
  const joined = remoteKeyRecords(cib).has(node);
  return { node, joined, summary: joined ? summary : `${summary} For a new token: systole remote invite ${node}` };
}

/** Creates the connection, which stays disabled until the machine has joined with the token. */
export async function addRemoteNode(
  session: Session,
  name: string,
  { server = name, port, reconnectInterval, ...options }: AddRemoteOptions = {},
): Promise<RemoteInvitation> {
  checkedName(name, "Give the node another one");
  const { cib } = await queryCib(session);
  if (remoteNodes(cib).has(name))
    throw refused("exists", `There is a node ${name} already. For a new token: systole remote invite ${name}`);
  if (entryOf(cib, name) !== undefined)
    throw refused(
      "exists",
      `A former node ${name} still has attributes. To delete them: systole remote remove ${name}`,
    );

  const creation = await createResource(session, {
    id: name,
    agent: REMOTE_AGENT,
    parameters: { server, ...given({ port: port?.toString(), reconnect_interval: reconnectInterval }) },
    meta: META,
    monitor: MONITOR.interval,
    operations: [{ name: "monitor", options: MONITOR }],
    disabled: true,
  });
  await creation.apply();

  return inviteRemoteNode(session, name, options).catch((error: unknown) => {
    const details = [`${name} is added, but has no token. To get one: systole remote invite ${name}`];
    throw refused(error instanceof SystoleError ? error.code : "refused", errorText(error), details);
  });
}

/**
 * Creates a token with which the machine of a remote or guest node gets its key, or replaces it while its services run.
 */
export async function inviteRemoteNode(
  session: Session,
  node: string,
  { validForMs: forMs = DEFAULT_VALIDITY_MS }: InviteOptions = {},
): Promise<RemoteInvitation> {
  checkedName(node, "Use the name of a node");
  const request = { who: session.who, node, forMs };
  const invitation = await session.call("remote-invite", request, { timeoutMs: KEY_TIMEOUT_MS });

  const gap = fenceGap((await queryCib(session)).cib, node);
  const warning = `${node} cannot be fenced, so its services will not fail over. ${gap}`;
  return { ...invitation, warnings: gap === undefined ? [] : [warning] };
}

/**
 * Moves the node's services away and disables its connection. Then it erases the key and the token. A guest or a
 * replica must be stopped already.
 */
export async function revokeRemoteKey(
  session: Session,
  node: string,
  options: ApplyOptions = {},
): Promise<ApiResult<"remote-revoke">> {
  const { cib } = await queryCib(session);
  requireKnown(cib, node);

  if (remoteNodes(cib).get(node)?.kind === "remote") {
    refuseIfLost(cib, node);
    const held = heldOnRemoteNodes(cib).find((entry) => entry.node === node);
    if (held !== undefined) throw refused("unmanaged", `Nothing was changed. ${formatHeld(held)}`);

    const { changed, summary, settled } = await stopResources(session, node).apply(options);
    if (changed) options.onProgress?.({ kind: "step", text: summary });
    await settled(options);
  }
  return session.call("remote-revoke", { who: session.who, node }, { timeoutMs: KEY_TIMEOUT_MS });
}

/** Like `revokeRemoteKey`, and then deletes the connection, the node's attributes and its status. */
export async function removeRemoteNode(session: Session, node: string, options: ApplyOptions = {}): Promise<Applied> {
  const { cib } = await queryCib(session);
  requireKnown(cib, node);
  const bundle = remoteNodes(cib).get(node)?.bundle;
  if (bundle !== undefined) throw refused("refused", `${node} is a replica of ${bundle}. Change or delete the bundle.`);

  // Check the removal first, so that no service is stopped for a removal that would be refused.
  orThrow(removalEdits(cib, node));

  await revokeRemoteKey(session, node, options);
  return new Change(session, { edit: (now) => removalEdits(now, node) }).apply(options);
}

/** Refuses an unclean node, because the stop of its connection would wait for a fence that may never come. */
function refuseIfLost(cib: Element, node: string): void {
  if (!clusterStatus(cib).nodes.some(({ name, state }) => name === node && state === "unclean")) return;

  const how = `Run "systole fence ${node}", or make sure that it is off and run "systole fence confirm ${node}".`;
  throw refused("needed", `${node} is lost and not fenced yet, so nothing was changed. ${how}`);
}

function entryOf(cib: Element, node: string): Element | undefined {
  return configuredNodes(cib).find((entry) => !isMemberEntry(entry) && entry.attributes["uname"] === node);
}

function requireKnown(cib: Element, node: string): void {
  const names = [...remoteNodes(cib).keys(), ...remoteKeyRecords(cib).keys()];
  if (names.includes(node) || (remoteState(cib, node) ?? entryOf(cib, node) ?? invitationOf(cib, node))) return;
  throw refused("not-found", `There is no remote or guest node ${node}.${didYouMean(node, names)}`);
}

function removalEdits(cib: Element, node: string): EditResult {
  const configured = remoteNodes(cib).get(node);
  if (configured?.host !== undefined) {
    const how = `Put ${node} in standby, and remove the meta attribute remote-node of ${configured.host}. Then run this command again.`;
    return { refused: `${node} is still a guest node, so nothing was changed. ${how}`, code: "needed" };
  }
  const deletion = configured === undefined ? plan([], "") : deleteEdits(cib, node);
  if ("refused" in deletion) return deletion;

  const edits: CibEdit[] = [...deletion.edits];
  const id = entryOf(cib, node)?.attributes["id"];
  if (id !== undefined)
    edits.push({ edit: "delete", path: [{ name: "configuration" }, { name: "nodes" }, { name: "node", id }] });
  if (remoteState(cib, node) !== undefined)
    edits.push({ edit: "delete", path: [{ name: "status" }, { name: "node_state", id: node }] });
  return plan(edits, `${node} is removed, and its key is revoked.`, deletion.notes);
}

export const remoteOperations = ({ bind, checked, text, integer, options, applying }: Binder) => ({
  list: bind(listRemoteNodes),
  add: checked(
    addRemoteNode,
    "add(name, options)",
    text,
    options({
      server: text,
      port: integer({ minimum: 1, maximum: 65_535 }),
      reconnectInterval: text,
      validForMs: integer(),
    }),
  ),
  invite: checked(inviteRemoteNode, "invite(name, options)", text, options({ validForMs: integer() })),
  revoke: checked(revokeRemoteKey, "revoke(name, options)", text, options(applying)),
  remove: checked(removeRemoteNode, "remove(name, options)", text, options(applying)),
});
