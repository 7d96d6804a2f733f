// The state of remote and guest nodes, which follows from that of their connection and their host.
//
// `distrust` marks a node for fencing.

import { flatMap } from "../../../kernel/objects.ts";
import { isLost } from "../../../model/cib/remote-nodes.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { historiesOf, isProbe } from "../../../model/history/entries.ts";
import { lacksKey } from "../../../model/records/remote-access.ts";
import { LEFT_RUNNING } from "../../../model/status/nodes.ts";
import { isTrue } from "../../../model/values/text.ts";
import { remoteState, unreachedBy } from "../../remote/node-state.ts";
import type { Definitions, Primitive } from "../define/definitions.ts";
import { distrust, type InstanceDraft, isActive, type NodeDraft, type ObservationDraft } from "./drafts.ts";
import { guestHoldOn } from "./guest-holds.ts";
import { type Inventory, orphanOf } from "./inventory.ts";
import { hasFailed, isActiveOn, stillResponds } from "./queries.ts";
import { hasSession, isExpected } from "./sessions.ts";
import type { Instance } from "./state.ts";

/** The writable form of `Link` in state.ts, which describes the members. */
export interface LinkDraft {
  readonly connection: InstanceDraft;
  readonly host: InstanceDraft | undefined;
  isOwnerless?: boolean;
  lacksKey?: boolean;
  isLost?: boolean;
  unreachedBy?: readonly number[];
  isOwnerInMaintenance?: boolean;
}

/** The connections that are no longer configured, but whose nodes may still run resources. */
export function findRemovedConnections(definitions: Definitions): Primitive[] {
  const found = new Map<string, Primitive>();
  let configured: ReadonlySet<string> | undefined;
  for (const history of flatMap(nodeStates(definitions.cib), historiesOf)) {
    if (history.attributes["type"] !== "remote") continue;
    const { id, provider } = history.attributes;
    if (provider !== "pacemaker" || id === undefined || found.has(id)) continue;

    configured ??= new Set(definitions.primitives.map((primitive) => primitive.id));
    if (!configured.has(id)) found.set(id, orphanOf(definitions, history));
  }
  return [...found.values()];
}

/** The links to the given nodes. A host that is an orphan is known only once its node's history has been read. */
export function linksOf({ instances }: Inventory, tier: readonly NodeDraft[]): Map<NodeDraft, LinkDraft> {
  const nodes = new Map(tier.map((node) => [node.name, node]));
  const links = new Map<NodeDraft, LinkDraft>();
  for (const connection of instances.values()) {
    const { connectsTo, hostedBy } = connection.primitive;
    const node = connectsTo === undefined ? undefined : nodes.get(connectsTo);
    if (node !== undefined) {
      links.set(node, { connection, host: hostedBy === undefined ? undefined : instances.get(hostedBy) });
    }
  }
  return links;
}

/**
 * Whether the connection and the host are active, even if they have failed. A guest that only lacks an owner counts
 * too.
 */
export function isConnected(link: LinkDraft | undefined): boolean {
  if (link === undefined) return false;
  if (link.isOwnerless === true) return true;
  return link.connection.facts.some(isActive) && link.host?.facts.some(isActive) !== false;
}

/** Derives the state of a remote or guest node. The facts of its connection and its host must be complete. */
export function observeLink(draft: ObservationDraft, node: NodeDraft, link: LinkDraft): void {
  const { connection, host } = link;
  const { settings } = connection.primitive;
  observeReach(draft, node, link);

  // A remote node that was disconnected with its services running counts as in maintenance, because only a fence could
  // stop them before it is connected again. A daemon that has shut down is not expected back, so this does not apply.
  node.maintenance ||= host === undefined && !node.leaving && isTrue(node.state?.attributes[LEFT_RUNNING]);
  node.leaving ||= settings.roleLimit === "Stopped" || connection.removed;
  node.maintenance ||= !settings.managed || (!connection.ignoresMaintenance && isInMaintenance(host ?? connection));

  if (connection.service.definition.kind === "bundle") node.standby = undefined;

  if (host === undefined) observeRemote(draft, node, link);
  else observeGuest(draft, node, link, host);

  const isCutOff = isBroken(connection) || draft.distrusted.has(node) || (host !== undefined && hasFailed(host));
  // The failure of its connection may have expired during a long fence.
  const isOff = node.fenced && node.leaving;
  if (isConnected(link) && !isCutOff && !isOff) node.presence = "online";

  const isAttached = connection.facts.some((fact) => isActive(fact) && !fact.failed && fact.pending !== "start");
  link.lacksKey = !isAttached && lacksKey(flatMap(connection.facts, ({ failures }) => failures));
}

function isInMaintenance({ facts }: InstanceDraft): boolean {
  return facts.some((fact) => isActive(fact) && fact.node.maintenance);
}

/** Reads what the coordinator has recorded about reaching the node, and whether another member can take it over. */
function observeReach(draft: ObservationDraft, node: NodeDraft, link: LinkDraft): void {
  const { cib, options } = draft.definitions;
  const { connection, host } = link;
  if (!connection.primitive.settings.managed || !hasSession(draft, connection)) return;
  if (options.leftWithOwner?.has(node.name) === true || (host !== undefined && isInMaintenance(host))) return;

  connection.ignoresMaintenance = true;
  link.isOwnerInMaintenance = isInMaintenance(connection);
  // Unlike a service, a connection ends with the process of its member.
  for (const fact of connection.facts)
    if (fact.node.maintenance && fact.node.presence === "offline") fact.role = "Stopped";

  const state = remoteState(cib, node.name);
  // The on-fail of a monitor that has failed takes precedence.
  const hasPolicy = connection.facts.some(
    (fact) => isActive(fact) && ((fact.failed?.failure ?? fact.ignored)?.intervalMs ?? 0) > 0,
  );
  link.isLost = isLost(state) && !hasPolicy;
  link.unreachedBy = unreachedBy(state);
}

/**
 * Freezes the machine or container of each guest that runs unmanaged services. The cluster does not stop those, so it
 * must not stop the machine under them, unless the guest is to be fenced.
 */
export function freezeHosts(
  { distrusted, definitions }: ObservationDraft,
  links: ReadonlyMap<NodeDraft, LinkDraft>,
  instances: readonly Instance[],
): void {
  const isHealthy = (part: Instance): boolean =>
    part.active.length > 0 &&
    !part.removed &&
    !hasFailed(part) &&
    !part.active.some(({ node }) => distrusted.has(node));

  for (const [node, { host }] of links) {
    if (host !== undefined && definitions.options.connectFirst?.has(node.name) === true) host.frozen ??= "unmanaged";
    if (host === undefined || distrusted.has(node) || !isHealthy(host)) continue;

    for (const part of host.service.rows[host.row.index]?.instances.filter(isHealthy) ?? []) {
      const hold = part.active[0] && guestHoldOn(definitions, part, part.active[0].node);
      if (hold?.guest !== node.name || part.frozen !== undefined) continue;
      part.frozen = "unmanaged";
      part.heldFor = hold;
    }

    // A guest is also in maintenance if its connection is unmanaged.
    if (node.maintenance && instances.some((instance) => isActiveOn(instance, node))) host.frozen ??= "unmanaged";
  }
}

/** Whether the connection has failed, or is banned from every node. */
export function isBroken(connection: InstanceDraft): boolean {
  return hasFailed(connection) || connection.facts.some(({ excludes }) => excludes?.scope === "cluster");
}

/**
 * Marks a remote node for fencing if its connection has broken, which leaves its resources out of reach. A connection
 * that could not be made has started nothing there, so it causes no fence.
 */
function observeRemote(draft: ObservationDraft, node: NodeDraft, { connection, isLost }: LinkDraft): void {
  const { settings, reconnectMs } = connection.primitive;
  if (!settings.managed) return;

  // For a node without a state, startup-fencing decides.
  if (isLost && node.state !== undefined && draft.definitions.properties.fencingEnabled)
    distrust(draft, node, { kind: "connection-lost", instance: connection });

  for (const fact of connection.facts) {
    // With reconnect_interval, a break counts until it expires.
    const failures = reconnectMs > 0 ? fact.failures : fact.failed?.recovery === "restart" ? [fact.failed.failure] : [];
    const failure = failures.find((failure) => failure.operation !== "start" && !isProbe(failure));
    if (failure === undefined) continue;

    if (reconnectMs > 0) fact.excludes = { failure, scope: "cluster", shared: false };
    if (draft.definitions.properties.fencingEnabled && !node.fenced) {
      distrust(draft, node, { kind: "connection-lost", instance: connection });
    }
  }
}

/** Marks a guest for fencing if its host or its connection is down, unless another member can simply take it over. */
function observeGuest(draft: ObservationDraft, node: NodeDraft, link: LinkDraft, host: InstanceDraft): void {
  const { connection } = link;
  if (!host.primitive.settings.managed) return;

  // A connection that has failed to close on one member is recovered once it works on another.
  const isReconnected = connection.facts.some((fact) => isActive(fact) && fact.failed === undefined);
  for (const fact of connection.facts) if (isReconnected && !isActive(fact)) fact.failed = undefined;

  const isGone = (carrier: NodeDraft) => draft.distrusted.has(carrier) && !stillResponds(draft.distrusted, carrier);
  const isDown = (instance: InstanceDraft): boolean =>
    hasFailed(instance) || instance.facts.some((fact) => isActive(fact) && isGone(fact.node));

  const hasOwner = connection.facts.some((fact) => isActive(fact) && !isGone(fact.node));
  const runsOn = host.facts.some(isActive) && !isDown(host);
  if (!hasOwner && runsOn && !link.isLost && !isBroken(connection) && isExpected(draft, node, connection)) {
    link.isOwnerless = true;
    return;
  }

  if (isDown(host)) distrust(draft, node, { kind: "host-failed", instance: host });
  if (isDown(connection) || link.isLost) distrust(draft, node, { kind: "connection-lost", instance: connection });
}
