// `cluster stop` and `cluster start`: stop all resources in order, keep them stopped across node restarts, and restore
// their placement.
//
// The "hold" keeps the resources stopped. It is a separate cluster property set, so the operator's properties survive
// unchanged. Placement is saved as location constraints, because the status section does not survive a full restart.
// The coordinator removes them once everything runs again.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { isSeen } from "../cib/remote-nodes.ts";
import { CRM_CONFIG, configSection, configuredNode, propertyPath } from "../cib/sections.ts";
import { nodeState, nodeStatePath, nodeStates } from "../cib/status-section.ts";
import { cleanlyStoppedIncarnation, HOLD, holdOf, NOTES, noteOf, propertySets } from "../records/cluster-stop.ts";
import { activitiesIn } from "../status/kinds.ts";
import type { Activity, NodeStatus, ResourceStatus } from "../status/schema.ts";
import { clusterStatus } from "../status.ts";
import { deleteConstraint, type EditResult, plan, putConstraint, stepTo } from "./plan.ts";

/** Prefix for operator properties that conflict with the hold, while it lasts. */
export const KEPT = "systole-kept-";
const PLACE = `${HOLD}-place-`;
/** Outweighs any preference, but not a `resource move` issued in the meantime. */
const PLACE_SCORE = "999999";

/**
 * The properties of the hold. Nothing may start. A node that is still down when the others return has stopped cleanly,
 * and must not be fenced.
 */
const HELD: Readonly<Record<string, string>> = { "stop-all-resources": "true", "startup-fencing": "false" };

/** Renames the cluster properties outside the hold. `rename` returns undefined for a name that stays. */
function renames(cib: Element, rename: (name: string) => string | undefined): CibEdit[] {
  return propertySets(cib)
    .filter(({ attributes }) => attributes["id"] !== HOLD)
    .flatMap((set) =>
      childrenNamed(set, "nvpair").flatMap((pair): CibEdit[] => {
        const name = rename(pair.attributes["name"] ?? "");
        if (name === undefined) return [];
        return [{ edit: "set", path: [...CRM_CONFIG, stepTo(set), stepTo(pair)], attributes: { name } }];
      }),
    );
}

/** Stops all resources and saves their placement. `startsAgain`: start them automatically when all nodes are back. */
export function holdEdits(cib: Element, startsAgain: boolean): EditResult {
  const { resources, nodes } = clusterStatus(cib);
  const running = resources.filter(isPlaced);
  // If the cluster is stopped already, the notes of the first stop stay: only they describe the running cluster.
  const remotes = noteOf(cib, "remotes") ?? remoteNames(nodes, ({ state }) => state === "online");
  const own = {
    ...HELD,
    [NOTES.nodes]: noteOf(cib, "nodes") ?? formatIncarnations(cib),
    [NOTES.services]: noteOf(cib, "services") ?? running.map(({ id }) => id).join(" "),
    ...(remotes === "" ? {} : { [NOTES.remotes]: remotes }),
    ...(startsAgain ? { [NOTES.startAgain]: "true" } : {}),
  };
  const pairs = Object.entries(own).map(([name, value]) => element("nvpair", { id: `${HOLD}-${name}`, name, value }));
  const set = element("cluster_property_set", { id: HOLD }, pairs);
  const put: CibEdit = { edit: "put", parent: CRM_CONFIG, element: set };
  if (holdOf(cib) !== undefined) return plan([put], "A stop of the cluster is already in force.");
  const kept = renames(cib, (name) => (Object.hasOwn(HELD, name) ? `${KEPT}${name}` : undefined));
  const online = nodes.filter(({ state }) => state === "online").length;
  const remembered = running.flatMap((resource) => placementConstraints(resource, online)).map(putConstraint);
  return plan([...kept, put, ...clearPlacementEdits(cib), ...remembered], "All services stop, in their order.");
}

/**
 * Tells the current incarnation of every member to exit. The request is in the configuration, which no member can miss.
 */
export function exitNodesEdits(cib: Element): EditResult {
  const note = (name: string, value: string): CibEdit => {
    const path = propertyPath(HOLD, `${HOLD}-${name}`);
    return { edit: "set", path, attributes: { name, value } };
  };
  const { resources, nodes } = clusterStatus(cib);
  const active = resources.flatMap(activitiesIn);
  const busy = new Set(active.filter(({ role }) => role !== "Stopped").map(({ node }) => node));
  // All members exit. Only those that run nothing are noted as empty, and may stay down without a fence (`awayEdits`).
  const edits = [note(NOTES.ending, formatIncarnations(cib)), note(NOTES.empty, formatIncarnations(cib, busy))];

  const empty = remoteNames(nodes, ({ name, state }) => !busy.has(name) && state !== "unclean" && isSeen(cib, name));
  return plan(empty === "" ? edits : [...edits, note(NOTES.emptyRemotes, empty)], "All nodes shut down.");
}

function remoteNames(nodes: readonly NodeStatus[], isMeant: (node: NodeStatus) => boolean): string {
  return nodes
    .filter((node) => node.kind === "remote" && isMeant(node))
    .map(({ name }) => name)
    .join(" ");
}

/** Releases the hold. `without`: ids of nodes that stay down. */
export function releaseEdits(cib: Element, without: readonly string[] = []): EditResult {
  if (holdOf(cib) === undefined) {
    return plan([], 'The services were not stopped by "systole cluster stop", so there is nothing to start.');
  }
  const named = renames(cib, (name) => (name.startsWith(KEPT) ? name.slice(KEPT.length) : undefined));
  const release: CibEdit = { edit: "delete", path: [...CRM_CONFIG, { name: "cluster_property_set", id: HOLD }] };
  const away = without.flatMap((id) => awayEdits(cib, id));
  return plan([release, ...named, ...away], "All services start where they were.");
}

/**
 * Records a node as down if it has not been seen since the cluster stop, so that it is not fenced. It left nothing
 * running, and it and its fence device may have no power.
 */
function awayEdits(cib: Element, id: string): CibEdit[] {
  const incarnation = cleanlyStoppedIncarnation(cib, id);
  const uname = configuredNode(cib, id)?.attributes["uname"];
  const hasState = nodeState(cib, id) !== undefined;
  if (incarnation === undefined || uname === undefined || hasState) return [];
  const gone = { in_ccm: "false", crmd: "offline", join: "down", expected: "down" };
  const attributes = { uname, ...gone, "systole-incarnation": `${incarnation}` };
  return [{ edit: "set", path: nodeStatePath(id), attributes }];
}

export function clearPlacementEdits(cib: Element): CibEdit[] {
  const constraints = configSection(cib, "constraints");
  return childrenNamed(constraints, "rsc_location")
    .filter(({ attributes }) => attributes["id"]?.startsWith(PLACE))
    .map(deleteConstraint);
}

/** Formats the members as `id:incarnation`, except those named in `but`. */
function formatIncarnations(cib: Element, but: ReadonlySet<string> = new Set()): string {
  return nodeStates(cib)
    .filter(({ attributes }) => attributes["remote_node"] !== "true")
    .filter(({ attributes }) => attributes["in_ccm"] === "true" && !but.has(attributes["uname"] ?? ""))
    .map(({ attributes }) => `${attributes["id"]}:${attributes["systole-incarnation"] ?? 0}`)
    .join(" ");
}

/** True for active resources other than fence devices, whose placement is not saved. */
function isPlaced(resource: ResourceStatus): boolean {
  if (resource.orphan || resource.agent?.startsWith("stonith:")) return false;
  return activitiesIn(resource).some(({ role }) => role !== "Stopped");
}

/** Location constraints for a resource's current nodes and promoted role. */
function placementConstraints(resource: ResourceStatus, online: number): Element[] {
  const { id, kind } = resource;
  const activities = activitiesIn(resource);
  const nodes = (wanted: (one: Activity) => boolean) =>
    [...new Set(activities.filter(wanted).map(({ node }) => node))].sort();
  const place = (role: "Started" | "Promoted", node: string): Element => {
    const own = `${PLACE}${id}-${node}${role === "Promoted" ? "-promoted" : ""}`;
    return element("rsc_location", { id: own, rsc: id, role, node, score: PLACE_SCORE });
  };
  const running = nodes(({ role }) => role !== "Stopped");
  // A clone that runs on every node needs no constraints.
  const isEverywhere = kind !== "primitive" && kind !== "group" && running.length === online;
  return [
    ...(isEverywhere ? [] : running.map((node) => place("Started", node))),
    ...nodes(({ role }) => role === "Promoted").map((node) => place("Promoted", node)),
  ];
}
