// The demo's operator actions: configures the cluster, moves the web server, and checks that everything runs.

import { randomUUID } from "node:crypto";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import type { Connection } from "../../client/connection.ts";
import { parseXml } from "../../formats/xml.ts";
import { coordinatorOf } from "../../kernel/membership/view.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { clearEdits, moveEdits } from "../../model/edits/move.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import type { DemoCluster, DemoNode } from "./cluster.ts";
import { demoConfiguration } from "./cluster-xml.ts";
import type { NodeReport } from "./watch.ts";

/** A call fails by itself when its node exits; this timeout covers a node that hangs. */
const CHANGE_TIMEOUT_MS = 300_000;
const WHO = "demo";

export async function configure(cluster: DemoCluster, client: Connection): Promise<void> {
  const element = parseXml(demoConfiguration(cluster));
  await change(client, [{ edit: "replace-configuration", element }], "give the demonstration its resources");
}

/** Moves the web server to a node; undefined clears the move. */
export async function placeWeb(client: Connection, node: string | undefined): Promise<void> {
  const { element } = await client.call("cib-query", {}, { timeoutMs: CHANGE_TIMEOUT_MS });
  const { edits } = orThrow(node === undefined ? clearEdits(element, "web") : moveEdits(element, "web", { to: node }));
  await change(client, edits, node === undefined ? "let web run anywhere again" : `move web to ${node}`);
}

/** Makes a change without the agent check, and waits until it is acknowledged. */
export async function change(client: Connection, edits: readonly CibEdit[], why: string): Promise<void> {
  const request = { id: randomUUID(), edits: [...edits], who: WHO, why };
  const outcome = await client.call(
    "cib-change",
    { change: request, force: true },
    {
      timeoutMs: CHANGE_TIMEOUT_MS,
    },
  );
  if (outcome.outcome !== "done") {
    throw refused("refused", `The cluster did not accept the change to ${why}: ${outcome.reason}`);
  }
}

/** The report of the coordinator of an established primary view; undefined while there is none. */
export function actingCoordinator(reports: readonly NodeReport[]): NodeReport | undefined {
  return reports.find(({ node, report: { standing } }) => {
    return standing?.established === true && standing.primary && coordinatorOf(standing.view) === node.id;
  });
}

/** The coordinator's report, once its view has `members` members. */
export function settledCoordinator(reports: readonly NodeReport[], members: number): NodeReport | undefined {
  const coordinator = actingCoordinator(reports);
  return coordinator?.report.standing?.view.members.length === members ? coordinator : undefined;
}

/** The node of `web` once all resources run and the cluster is idle; otherwise undefined. */
export function settledWeb(
  reports: readonly NodeReport[],
  members: number,
): { status: ClusterStatus; web: string } | undefined {
  const coordinator = settledCoordinator(reports, members);
  if (coordinator === undefined) return undefined;
  const status = statusOfReport(coordinator.report);
  const online = status.nodes.filter((node) => node.state === "online");
  if (online.length !== members || status.nodes.some((node) => node.state === "unclean")) return undefined;
  if (!everythingRuns(status.resources, online.length)) return undefined;
  const web = runsOn(status.resources, "web");
  return web === undefined ? undefined : { status, web };
}

/** The node on which a primitive is active. */
export function runsOn(resources: readonly ResourceStatus[], id: string): string | undefined {
  for (const resource of resources) {
    const active = resource.id === id ? resource.activities.find((activity) => activity.role !== "Stopped") : undefined;
    const found = active?.node ?? runsOn(resource.members, id);
    if (found !== undefined) return found;
  }
  return undefined;
}

function everythingRuns(resources: readonly ResourceStatus[], instances: number): boolean {
  return resources.every((resource) => {
    if (resource.kind === "primitive") return isActive(resource, 1);
    if (resource.kind === "group") return everythingRuns(resource.members, instances);
    const promoted = resource.members.some((member) =>
      member.activities.some((activity) => activity.role === "Promoted"),
    );
    if (resource.kind === "promotable" && !promoted) return false;
    return resource.members.every((member) => isActive(member, instances));
  });
}

function isActive(resource: ResourceStatus, instances: number): boolean {
  const active = resource.activities.filter(
    (activity) => activity.role !== "Stopped" && activity.pending === undefined && !activity.failed,
  );
  return active.length === instances;
}

export function nodeNamed(cluster: DemoCluster, name: string): DemoNode {
  const node = cluster.nodes.find((candidate) => candidate.name === name);
  if (node === undefined) throw new SystoleError("not-found", `The demonstration has no node called ${name}.`);
  return node;
}
