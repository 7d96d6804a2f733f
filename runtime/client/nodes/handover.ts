// Moves the connections of remote nodes off a member before it stops with its services running. A coordinator of 0.2.0
// would leave them there, and recover nothing on those nodes until the member is back.
//
// A fail count bans a connection from the member, without a change of the configuration.

import { editNodeState, withTransientAttribute } from "../../formats/simulate/status-edit.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { activeResources } from "../../services/controller/status/history.ts";
import type { ConfiguredNode } from "../../services/controller/status/node-states.ts";
import { isConnection } from "../../services/remote/messages.ts";
import { schedule, scheduleCluster } from "../../services/scheduler/mod.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import { scheduleOptionsAt } from "../schedule-options.ts";
import { queryReport, type Session } from "../session.ts";
import { watch } from "../watch.ts";

/** Shorter than the default timeout of a migration, after which a banned connection might be stopped. */
const HANDOVER_TIMEOUT_MS = 15_000;

interface Handover {
  /** Sets a transient attribute of the member, or (null) deletes it. */
  setAttribute(name: string, value: string | null): Promise<void>;
  /** Runs while the connections cannot return. */
  beginMaintenance(): Promise<void>;
}

/** Returns the remote nodes that the member still owns. */
export async function handOverConnections(session: Session, report: StatusReport, steps: Handover): Promise<string[]> {
  const movable = movableConnections(report.cib, report.node, report.epochMs);
  let latest = report;

  try {
    for (const name of movable) await steps.setAttribute(banOf(name), "INFINITY");
    for await (const _ of watch(session, { timeoutMs: HANDOVER_TIMEOUT_MS })) {
      latest = await queryReport(session);
      if (hasArrived(movable, latest)) break;
    }
    await steps.beginMaintenance();
  } finally {
    for (const name of movable) await steps.setAttribute(banOf(name), null);
  }
  return ownedBy(latest.cib, latest.node);
}

export function banOf(connection: string): string {
  return `fail-count-${connection}#handover_0`;
}

function ownedBy(cib: Element, node: ConfiguredNode): string[] {
  return activeResources(cib, `${node.id}`).filter((id) => remoteNodes(cib).get(id)?.kind === "remote");
}

/** Nothing of them is left on the member, not even a migration or the connection of a replica on their nodes. */
function hasArrived(connections: readonly string[], report: StatusReport): boolean {
  if (connections.length === 0) return true;
  if (ownedBy(report.cib, report.node).some((name) => connections.includes(name))) return false;

  const { synapses } = schedule(report.cib, optionsAt(report.epochMs)).graph;
  return !synapses.some(({ action }) => remoteNodes(report.cib).has(action.primitive?.id ?? ""));
}

/** Those that another member can take without any effect on a service. */
export function movableConnections(cib: Element, node: ConfiguredNode, epochMs: number): string[] {
  const owned = ownedBy(cib, node);
  if (owned.length === 0 || isHarmless(owned, cib, node, epochMs)) return owned;

  const movable: string[] = [];
  for (const name of owned) if (isHarmless([...movable, name], cib, node, epochMs)) movable.push(name);
  return movable;
}

function isHarmless(connections: readonly string[], cib: Element, node: ConfiguredNode, epochMs: number): boolean {
  const ban = (state: Element) =>
    connections.reduce((edited, name) => withTransientAttribute(edited, banOf(name), "INFINITY"), state);
  const cluster = readCluster(editNodeState(cib, node.name, ban), optionsAt(epochMs));
  const { graph, placements } = scheduleCluster(cluster);

  // Unlike this release, 0.2.0 gives no connection to a member in standby or maintenance.
  const targets = cluster.nodes.filter(
    ({ name, standby, maintenance }) => name !== node.name && !standby && !maintenance,
  );
  const moves = (id: string) =>
    placements.some(({ resource, node: target }) => resource === id && targets.some(({ name }) => name === target));
  const stopsService = graph.synapses.some(
    ({ action: { operation, primitive } }) =>
      (operation === "stop" || operation === "demote") &&
      primitive !== undefined &&
      primitive.class !== "stonith" &&
      !isConnection(primitive),
  );
  return connections.every(moves) && !stopsService;
}

function optionsAt(epochMs: number) {
  return { ...scheduleOptionsAt(epochMs), secretsRemoved: true };
}
